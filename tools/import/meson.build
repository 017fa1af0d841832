# conclave-import, which `conclave import` starts.
import_uses = [gateway_znodes_dep, engine_dep, etcd_messages_dep, grpc_dep, client_dep, jansson]
inc_import = [include_directories('shared'), inc_cli]
gateway_import_dep = declare_dependency(dependencies: import_uses, include_directories: ['.', inc_import],
  link_with: static_library('gateway_import',
    'shared/console.c', 'shared/earlier.c', 'shared/key_walk.c', 'shared/report.c', 'shared/room.c', 'shared/scratch.c',
    'shared/target.c', 'shared/writer.c',
    'etcd/accounts.c', 'etcd/copy.c', 'etcd/events.c', 'etcd/extras.c', 'etcd/from_etcd.c', 'etcd/grants.c',
    'etcd/leases.c', 'etcd/order.c', 'etcd/pages.c', 'etcd/renewer.c', 'etcd/replay.c', 'etcd/revisions.c',
    'etcd/source.c', 'etcd/spool.c', 'etcd/summary.c', 'etcd/survey.c',
    'zookeeper/acls.c', 'zookeeper/comparison.c', 'zookeeper/crawl.c', 'zookeeper/ensemble.c',
    'zookeeper/from_zookeeper.c', 'zookeeper/questions.c', 'zookeeper/storing.c', 'zookeeper/surplus.c',
    'zookeeper/verdict.c', 'zookeeper/znodes.c',
    cli_base_sources, include_directories: inc_import, dependencies: import_uses))
import_main = files('main.c')

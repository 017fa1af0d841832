# conclave-import, which `conclave import` starts.
import_uses = [gateway_core_dep, etcd_messages_dep, grpc_dep, client_dep, jansson]
gateway_import_dep = declare_dependency(dependencies: import_uses, include_directories: [inc_cli, '.'],
  link_with: static_library('gateway_import', 'accounts.c', 'console.c', 'copy.c', 'events.c', 'extras.c', 'grants.c',
    'import.c', 'renewer.c', 'leases.c', 'order.c', 'pages.c', 'report.c', 'room.c', 'scratch.c', 'source.c', 'spool.c',
    'survey.c', 'target.c', 'writer.c', cli_base_sources, cli_without_dpdk_source,
    include_directories: inc_cli,
    dependencies: import_uses))
conclave_import = executable('conclave-import', 'main.c', dependencies: gateway_import_dep, install: true)

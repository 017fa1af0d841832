suites = ['catalog', 'follow', 'history', 'image', 'jobs', 'names', 'plans', 'reads', 'rights', 'shares', 'watchers',
  'work']
sources = engine_fakes
foreach name : suites
  sources += 'test_' + name + '.c'
endforeach
unit_mirror = executable('unit_mirror', sources,
  include_directories: [inc_node, include_directories('../client', '../../../gateway/etcd')],
  dependencies: [suite_dep, gateway_txn_dep, engine_dep, machine_dep])
foreach name : suites
  test('mirror_' + name, unit_mirror, args: 'mirror_' + name, suite: 'unit')
endforeach
test('snapshot_copy', executable('unit_snapshot_copy', 'test_snapshot_copy.c', '../../../gateway/etcd/snapshot_copy.c',
  backup_crc_plain_source, include_directories: inc_backup, dependencies: [suite_dep, gateway_common_dep, client_dep,
    gateway_users_dep.partial_dependency(compile_args: true, includes: true)]), args: 'snapshot_copy', suite: 'unit')

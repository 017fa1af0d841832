suites = ['catalog', 'history', 'image', 'jobs', 'names', 'plans', 'reads', 'rights', 'shares', 'watchers', 'work']
sources = []
foreach name : suites
  sources += 'test_' + name + '.c'
endforeach
unit_mirror = executable('unit_mirror', sources, include_directories: include_directories('../../../gateway/etcd'),
  dependencies: [suite_dep, gateway_txn_dep, engine_dep])
foreach name : suites
  test('mirror_' + name, unit_mirror, args: 'mirror_' + name, suite: 'unit')
endforeach

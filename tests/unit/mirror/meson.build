suites = ['catalog', 'history', 'image', 'jobs', 'names', 'plans', 'rights', 'watchers', 'work']
sources = []
foreach name : suites
  sources += 'test_' + name + '.c'
endforeach
unit_mirror = executable('unit_mirror', sources, dependencies: [suite_dep, gateway_core_dep, engine_dep])
foreach name : suites
  test('mirror_' + name, unit_mirror, args: 'mirror_' + name, suite: 'unit')
endforeach

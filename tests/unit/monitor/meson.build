program = executable('unit_monitor', 'test_health.c', 'test_histogram.c',
  dependencies: [suite_dep, status_dep, register_format_dep])
foreach name : ['health', 'histogram']
  test('monitor_' + name, program, args: 'monitor_' + name, suite: 'unit')
endforeach

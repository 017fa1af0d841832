program = executable('unit_qualify', 'test_checks.c', 'test_meeting.c', 'test_probes.c', 'test_iops_limit.c',
  dependencies: [suite_dep, qualify_pure_dep])
foreach name : ['checks', 'meeting', 'probes', 'iops_limit']
  test('qualify_' + name, program, args: 'qualify_' + name, suite: 'unit')
endforeach

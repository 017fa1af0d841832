program = executable('unit_daemon', 'test_config.c', 'test_topology.c', 'test_activity.c',
  'test_log.c', dependencies: [suite_dep, config_dep, topology_dep, log_dep])
foreach name : ['config', 'topology', 'activity', 'log']
  test(name, program, args: name, suite: 'unit')
endforeach
test('config_routes', executable('test_config_routes', 'test_config_routes.c', dependencies: [config_dep, cmocka]),
  suite: 'unit')
test('harden', executable('test_harden', 'test_harden.c', '../../../dataplane/daemon/harden.c',
  include_directories: inc_daemon, dependencies: [cmocka, storage_dep, log_dep, dependency('libseccomp')]), suite: 'unit')
test('beacon_probe', executable('test_beacon_probe', 'test_beacon_probe.c', '../../../dataplane/daemon/beacon_probe.c',
  dependencies: [config_dep, cmocka]), suite: 'unit')
test('clock', executable('test_clock', 'test_clock.c', dependencies: [topology_dep, cmocka]), suite: 'unit')
test('cpus', executable('test_cpus', 'test_cpus.c', '../../disk/durable_names.c', include_directories: inc_test_disk,
  dependencies: [suite_dep, surroundings_dep]), args: 'cpus', suite: 'unit')
test('key_copies', executable('test_key_copies', 'test_key_copies.c', dependencies: [config_dep, cmocka]), suite: 'unit')
test('idle', executable('test_idle', 'test_idle.c', dependencies: [topology_dep, cmocka]), suite: 'unit')

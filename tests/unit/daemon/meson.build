test('config', executable('test_config', 'test_config.c', dependencies: [config_dep, cmocka]),
  suite: 'unit')
test('topology', executable('test_topology', 'test_topology.c', dependencies: [topology_dep, cmocka]),
  suite: 'unit')
test('config_page', executable('test_config_page', 'test_config_page.c', dependencies: [config_dep, cmocka]),
  args: meson.project_source_root() / 'docs' / 'configuration.md', suite: 'unit')
test('activity', executable('test_activity', 'test_activity.c', include_directories: [inc_daemon, inc_wire],
  dependencies: cmocka), suite: 'unit')
test('clock', executable('test_clock', 'test_clock.c', dependencies: [topology_dep, cmocka]), suite: 'unit')

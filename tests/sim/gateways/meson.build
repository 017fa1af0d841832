sim_gateways = executable('sim_gateways', 'main.c', 'contest.c', 'host.c', 'transfers.c', 'renewing.c', 'truth.c',
  'users.c', 'watching.c',
  objects: sim.extract_objects(sim_sources), link_args: sim_wraps + ',--wrap=engine_start', link_with: checkers,
  include_directories: [inc_test_disk, include_directories('..', '../../../gateway/etcd')],
  dependencies: [model_dep, node_dep, recovery_dep, engine_dep, gateway_txn_dep])
runs = get_option('b_sanitize') == 'none' ? 4 : 1
test('sim_gateways', sim_gateways, env: unfilled, args: ['1', runs.to_string()], suite: ['sim', 'ci'],
  timeout: 240, priority: 10)
test('sim_gateways_more', sim_gateways, env: unfilled, args: ['100', (10 * runs).to_string()],
  suite: ['sim', 'release'], timeout: 480, priority: 40)

# Monitoring with real nodes. As in tests/cluster, the priority is about the duration in seconds.
foreach name, how : {
    'status_port': [14, 'status_port', 'udp', {}],
    'status_port_secure': [25, 'status_port', 'udp', {'CLUSTER_SEALED': '1', 'CLUSTER_GROUPS': '2'}],
    'status_port_dpdk': [21, 'status_port', 'dpdk', {}],
    'bad_http': [21, 'bad_http', 'udp', {}],
    'prometheus': [40, 'prometheus', 'udp', {}],
    'status_page': [25, 'page', 'udp', {}]}
  test(name, find_program(how[1] + '.sh'), args: [meson.project_build_root(), how[2]], env: how[3],
    depends: cluster_programs, suite: ['cluster', name in ['status_port', 'prometheus'] ? 'ci' : 'release'], timeout: cluster_timeout,
    priority: how[0])
endforeach
test('monitor_byzantine', find_program('byzantine.sh'), args: [meson.project_build_root(), 'udp'],
  depends: cluster_programs, suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 6)
talkative_driver = shared_module('talkative_driver', 'talkative_driver.c',
  dependencies: dpdk_dep.partial_dependency(compile_args: true, includes: true), override_options: ['b_sanitize=none'])
test('status_cards', find_program('cards.sh'), args: [meson.project_build_root(), 'dpdk'],
  depends: [cluster_programs, talkative_driver], suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 4)

test('port_udp', executable('test_port_udp', 'test_port_udp.c', dependencies: [cmocka, port_udp_dep]), suite: 'unit')
test('port_udp_routes', executable('test_port_udp_routes', 'test_port_udp_routes.c',
  dependencies: [cmocka, port_udp_dep]), suite: 'unit')

names = ['net_frame', 'net_neighbours', 'port_dpdk', 'port_links', 'port_groups', 'net_links', 'net_managed',
  'port_watch']
sources = ['ring_devices.c']
foreach name : names
  sources += 'test_' + name + '.c'
endforeach
program = executable('unit_port', sources,
  dependencies: [suite_dep, port_dpdk_dep, threads, cc.find_library('rte_net_ring')])
foreach name : names
  test(name, program, args: name, suite: 'unit', timeout: 120)
endforeach

wraps = []
foreach name : ['rte_eth_stats_get', 'rte_eth_rx_queue_setup', 'rte_flow_create',
  'rte_eth_dev_set_mc_addr_list']
  wraps += '-Wl,--wrap=' + name
endforeach
program = executable('test_port_driver', 'test_port_driver.c', 'ring_devices.c', link_args: wraps,
  dependencies: [cmocka, port_dpdk_dep, threads, cc.find_library('rte_net_ring')])
foreach ending : ['hangs', 'fails', 'closes']
  test('port_driver_' + ending, program, args: ending, suite: 'unit', timeout: 120)
endforeach
test('port_twins', executable('test_port_twins', 'test_port_twins.c', 'ring_devices.c',
    link_args: '-Wl,--wrap=rte_eth_dev_info_get',
    dependencies: [cmocka, port_dpdk_dep, threads, cc.find_library('rte_net_ring')]),
  suite: 'unit', timeout: 120)

wraps = []
foreach name : ['rte_eal_init', 'rte_eal_cleanup', 'access', 'pthread_getaffinity_np', 'pthread_setaffinity_np']
  wraps += '-Wl,--wrap=' + name
endforeach
program = executable('test_port_start', 'test_port_start.c', link_args: wraps,
  dependencies: [cmocka, port_dpdk_dep, threads])
test('port_start', program, suite: 'unit')
test('port_start_fails', program, args: 'fails', suite: 'unit')

test('port_udp', executable('test_port_udp', 'test_port_udp.c', dependencies: [cmocka, port_udp_dep]), suite: 'unit')
test('port_udp_routes', executable('test_port_udp_routes', 'test_port_udp_routes.c',
  dependencies: [cmocka, port_udp_dep]), suite: 'unit')
test('port_sender', executable('test_port_sender', 'test_port_sender.c', dependencies: [cmocka, port_udp_dep]),
  suite: 'unit')

program = executable('test_port_gso', 'test_port_gso.c', '../../../client/library/transport_socket.c',
  include_directories: [inc_public, include_directories('../../../client/library')],
  dependencies: [cmocka, port_udp_dep, engine_dep])
test('port_gso', program, suite: 'unit')
# The first two imitations have the real names, and the others answer the real question.
accelerator_imitations = []
foreach name, flags : {'vma': [], 'xlio': [], 'renamed_vma': ['-DAPI_FD=-1'], 'renamed_xlio': ['-DAPI_FD=-2']}
  imitation = shared_module(name, 'accelerator.c', c_args: flags, override_options: ['b_sanitize=none'])
  accelerator_imitations += imitation
  test('port_gso_' + name, program, args: 'accelerated', depends: imitation, suite: 'unit',
    env: {'LD_PRELOAD': imitation.full_path(), 'ASAN_OPTIONS': 'verify_asan_link_order=0'})
endforeach

ring_deps = [cmocka, port_dpdk_dep, threads, cc.find_library('rte_net_ring')]
ring_devices_dep = declare_dependency(dependencies: ring_deps, include_directories: include_directories('.'),
  link_with: static_library('ring_devices', 'ring_devices.c', dependencies: ring_deps))

names = ['net_frame', 'net_neighbours', 'port_dpdk', 'port_links', 'port_groups', 'net_links', 'net_managed',
  'port_watch', 'send_queue']
sources = []
foreach name : names
  sources += 'test_' + name + '.c'
endforeach
program = executable('unit_port', sources,
  dependencies: [suite_dep, ring_devices_dep])
foreach name : names
  test(name, program, args: name, suite: 'unit', timeout: 120)
endforeach

wraps = []
foreach name : ['rte_eth_stats_get', 'rte_eth_rx_queue_setup', 'rte_flow_create',
  'rte_eth_dev_set_mc_addr_list']
  wraps += '-Wl,--wrap=' + name
endforeach
program = executable('test_port_driver', 'test_port_driver.c', link_args: wraps,
  dependencies: ring_devices_dep)
foreach ending : ['hangs', 'fails', 'closes']
  test('port_driver_' + ending, program, args: ending, suite: 'unit', timeout: 120)
endforeach
wraps = []
foreach name : ['eth_dev_info_get', 'eth_dev_close', 'flow_create', 'flow_destroy', 'dev_remove', 'dev_probe']
  wraps += '-Wl,--wrap=rte_' + name
endforeach
test('port_members', executable('test_port_members', 'test_port_members.c', link_args: wraps,
    dependencies: ring_devices_dep),
  suite: 'unit', timeout: 120)
test('port_twins', executable('test_port_twins', 'test_port_twins.c',
    link_args: '-Wl,--wrap=rte_eth_dev_info_get',
    dependencies: ring_devices_dep),
  suite: 'unit', timeout: 120)

wraps = []
foreach name : ['rte_eal_init', 'rte_eal_cleanup', 'access', 'pthread_getaffinity_np', 'pthread_setaffinity_np']
  wraps += '-Wl,--wrap=' + name
endforeach
program = executable('test_port_start', 'test_port_start.c', link_args: wraps,
  dependencies: [cmocka, port_dpdk_dep, threads])
test('port_start', program, suite: 'unit')
test('port_start_fails', program, args: 'fails', suite: 'unit')
test('port_start_unknown', program, args: 'unknown', suite: 'unit')

wraps = []
foreach name : ['rte_eal_init', 'rte_eal_using_phys_addrs', 'rte_devargs_next', 'dlopen']
  wraps += '-Wl,--wrap=' + name
endforeach
program = executable('test_port_advice', 'test_port_advice.c', link_args: wraps,
  dependencies: [cmocka, port_dpdk_dep, threads])
test('port_advice', program, suite: 'unit')
foreach failure : ['probe', 'addresses']
  test('port_advice_' + failure, program, args: failure, suite: 'unit')
endforeach

wraps = ['-Wl,--wrap=bpf_xdp_query']
foreach name : ['dev_info_get', 'dev_configure', 'dev_close', 'link_get_nowait', 'stats_get', 'dev_fw_version_get',
  'fec_get', 'dev_flow_ctrl_get', 'xstats_get_names', 'xstats_get', 'rx_queue_setup',
  'dev_set_rx_queue_stats_mapping']
  wraps += '-Wl,--wrap=rte_eth_' + name
endforeach
foreach name : ['port_cards', 'port_host']
  test(name, executable('test_' + name, 'test_' + name + '.c', 'fake_driver.c', link_args: wraps,
      dependencies: ring_devices_dep),
    suite: 'unit', timeout: 120)
endforeach

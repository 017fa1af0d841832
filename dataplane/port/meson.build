# Ports. The UDP port needs only libc. The DPDK port is a separate library, so that a program without DPDK
# can't use it by accident.
inc_port = [inc_wire, inc_dataplane, include_directories('.')]

conclave_port = static_library('conclave_port', 'port.c', 'port_udp.c', 'udp_sources.c', 'counters.c',
  'card_drivers.c', 'capture_ring.c', 'send_queue.c',
  include_directories: inc_port, dependencies: names_dep)
port_udp_dep = declare_dependency(link_with: conclave_port, dependencies: names_dep, include_directories: inc_port)

conclave_net = static_library('conclave_net', 'net_frame.c', 'net_ipv6.c', 'net_neighbours.c', 'net_links.c',
  'net_pending.c',
  include_directories: inc_port, dependencies: names_dep)
net_dep = declare_dependency(link_with: conclave_net, dependencies: names_dep, include_directories: inc_port)

# DPDK's headers are system headers, because clang has warnings about them.
# rte_ring uses the C11 memory model. It is as fast as the x86 barriers, and ThreadSanitizer understands it. So
# tests use the same ring as the server.
dpdk_dep = declare_dependency(dependencies: dependency('libdpdk', include_type: 'system'),
  compile_args: '-DRTE_USE_C11_MEM_MODEL')
conclave_port_dpdk = static_library('conclave_port_dpdk', 'port_dpdk.c', 'dpdk_device.c', 'dpdk_share.c', 'dpdk_eal.c',
  'dpdk_find.c', 'dpdk_open.c', 'dpdk_watch.c', 'dpdk_xdp.c', 'dpdk_facts.c', 'dpdk_advice.c', 'card_health.c',
  'dpdk_drops.c', 'dpdk_steering.c', 'dpdk_trial.c', 'interface.c',
  include_directories: inc_port, dependencies: [dpdk_dep, dependency('libxdp', include_type: 'system'),
    dependency('libbpf', include_type: 'system')])
port_dpdk_dep = declare_dependency(link_with: [conclave_port_dpdk, conclave_net, conclave_port],
  dependencies: [dpdk_dep, names_dep], include_directories: inc_port)

# What `conclave tune` must know about this DPDK.
dpdk_build = {'prefix': '#include <rte_build_config.h>', 'dependencies': dependency('libdpdk')}
dpdk_plugins = cc.get_define('RTE_EAL_PMD_PATH', kwargs: dpdk_build).strip('"')
dpdk_unpacks = cc.get_define('RTE_HAS_LIBARCHIVE', kwargs: dpdk_build) != ''
dpdk_version = dependency('libdpdk').version().split('.') # the number of its libraries rises each November
dpdk_abi_number = dpdk_version[0].to_int() + (dpdk_version[1] == '11').to_int()

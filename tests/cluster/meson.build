# The clients of the cluster tests. The code of wire_client.c comes from bench/, and is compiled here too, because
# bench/ can be turned off (-Dbench=false).
ledger = executable('ledger', 'ledger.c', '../../bench/clients/wire_client.c',
  include_directories: include_directories('../../bench/clients'), dependencies: [port_udp_dep, wire_dep])
# exclusion.c replaces sendto(), so that it can lose and delay the datagrams of the library.
exclusion = executable('exclusion', 'exclusion.c', dependencies: client_dep,
  link_args: '-Wl,--wrap=sendto')
witness = executable('witness', 'witness.c', dependencies: client_dep)
# Each test starts a cluster of real processes and removes it: once over kernel UDP, once over DPDK on veth.
cluster_tests = {
  'kills': 120,
  'groups': 120,
  'pause': 60,
  'exclusion': 60,
  'garbage': 90,
  'damage': 150,
  'recover': 90,
  'disk_full': 240,
  'security': 120,
}
foreach name, seconds : cluster_tests
  foreach port : ['udp', 'dpdk']
    test(name + '_' + port, find_program(name + '.sh'),
      args: [meson.project_build_root(), port], depends: [conclaved, conclave_cli, ledger, exclusion],
      suite: 'cluster', timeout: seconds, is_parallel: false)
  endforeach
endforeach
# Disks, networks and new clusters. These do not depend on the port.
foreach name, seconds : {'lost_disk': 120, 'first_start': 120, 'grown': 60, 'disks_full': 180, 'scrub': 120,
    'disk_space': 120, 'networks': 180, 'health': 180, 'mistakes': 120}
  test(name, find_program(name + '.sh'), args: [meson.project_build_root(), 'udp'],
    depends: [conclaved, conclave_cli], suite: 'cluster', timeout: seconds, is_parallel: false)
endforeach
foreach page : ['addresses', 'backup', 'disks', 'members', 'recovering', 'upgrading', 'security', 'securing']
  test('operating_' + page, find_program('operating.sh'), args: [meson.project_build_root(), page],
    depends: [conclaved, conclave_cli, witness], suite: 'cluster', timeout: 120, is_parallel: false)
endforeach
test('damaged_disk', find_program('damaged_disk.py'), args: [meson.project_build_root(), '--trials', '12'],
  depends: [conclaved, conclave_cli], suite: 'cluster', timeout: 300, is_parallel: false)
# The same test with the other driver, and a link between every two nodes instead of a switch.
test('kills_af_xdp_mesh', find_program('kills.sh'),
  args: [meson.project_build_root(), 'dpdk', 'net_af_xdp'], env: {'CLUSTER_LINKS': 'mesh'},
  depends: [conclaved, conclave_cli, ledger], suite: 'cluster', timeout: 120, is_parallel: false)

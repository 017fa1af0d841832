# The clients of the cluster tests. The ledger compiles the bare client itself, because the library of the load
# generator needs DPDK.
ledger = executable('ledger', 'ledger.c', '../../tools/load/wire_client.c',
  include_directories: include_directories('../../tools/load'), dependencies: [port_udp_dep, names_dep, client_dep])
# exclusion.c replaces sendto(), so that it can lose and delay the datagrams of the library.
exclusion = executable('exclusion', 'exclusion.c', dependencies: client_dep,
  link_args: '-Wl,--wrap=sendto')
canary = executable('canary', 'canary.c', dependencies: client_dep)
# Each test starts a cluster of real processes and removes it. The tests run side by side (isolate.sh). The number
# beside a test is about its duration in seconds.
cluster_timeout = 600
cluster_programs = [conclaved, conclave_cli, ledger, exclusion, canary]

# These run over kernel UDP, and over DPDK on veth.
foreach name, seconds : {'kills': 10, 'groups': 10, 'pause': 8, 'exclusion': 11, 'garbage': 4, 'damage': 7,
    'recover': 22, 'disk_full': 5, 'security': 20, 'beacons': 8}
  test(name + '_udp', find_program(name + '.sh'), args: [meson.project_build_root(), 'udp'],
    depends: cluster_programs, suite: ['cluster', {'kills': [], 'beacons': 'release', 'groups': 'release'}.get(name, 'ci')],
    timeout: cluster_timeout, priority: seconds)
  # Only one test uses hugepages, because such tests must wait for each other.
  test(name + '_dpdk', find_program(name + '.sh'), args: [meson.project_build_root(), 'dpdk'],
    env: {'CLUSTER_HUGEPAGES': name == 'kills' ? '1' : '0'}, depends: cluster_programs,
    suite: ['cluster', {'kills': [], 'garbage': 'ci'}.get(name, 'release')],
    timeout: cluster_timeout, priority: seconds + 2)
endforeach
# The same test with the other driver, and a link between every two nodes instead of a switch.
test('kills_af_xdp_mesh', find_program('kills.sh'),
  args: [meson.project_build_root(), 'dpdk', 'net_af_xdp'], env: {'CLUSTER_LINKS': 'mesh'},
  depends: cluster_programs, suite: ['cluster', 'release'], timeout: cluster_timeout, priority: 12)
# The DPDK port against the kernel's switches, routers and stack.
foreach name, how : {'links': [18, 'links', 'open'], 'links_sealed': [21, 'links', 'sealed'],
    'links_joined': [8, 'links_joined', 'dpdk'], 'xdp_deaf': [8, 'xdp_deaf', 'dpdk'],
    'overflow_af_xdp': [3, 'overflow', 'net_af_xdp'], 'overflow_af_packet': [3, 'overflow', 'net_af_packet'],
    'managed_ipv4': [6, 'managed', '4'], 'managed_ipv6': [6, 'managed', '6'], 'xdp_restart': [8, 'xdp_restart', 'dpdk']}
  test(name, find_program(how[1] + '.sh'), args: [meson.project_build_root(), how[2]], depends: cluster_programs,
    suite: ['cluster', name in ['links', 'links_sealed', 'managed_ipv6', 'xdp_restart'] ? 'release' : 'ci'],
    timeout: cluster_timeout, priority: how[0])
endforeach

# Disks, networks and new clusters. These do not depend on the port.
foreach name, seconds : {'lost_disk': 11, 'first_start': 11, 'grown': 11, 'disks_full': 30, 'scrub': 6,
    'disk_space': 19, 'networks': 40, 'health': 16, 'mistakes': 4,
    'owners': 4, 'removal_in_groups': 4, 'gauges': 2}
  test(name, find_program(name + '.sh'), args: [meson.project_build_root(), 'udp'], depends: cluster_programs,
    suite: ['cluster', name in ['lost_disk', 'mistakes', 'owners', 'removal_in_groups'] ? 'ci' : 'release'],
    timeout: cluster_timeout, priority: seconds)
endforeach
test('packs', find_program('packs.sh'), args: [meson.project_build_root(), 'udp'],
  depends: [cluster_programs, conclave_bench], suite: ['cluster', 'release'], timeout: cluster_timeout, priority: 5)
test('restore_as_root', find_program('restore_as_root.sh'), args: [meson.project_build_root(), 'udp'],
  depends: cluster_programs, suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 2)
test('expiry', find_program('expiry.sh'), args: [meson.project_build_root(), 'udp'],
  depends: cluster_programs, suite: ['cluster', 'release'], timeout: cluster_timeout, priority: 8)
foreach name, options : {'extend': [], 'extend_pre_shared': ['--pre-shared']}
  test(name, find_program('extend.sh'), args: [meson.project_build_root(), 'udp', options],
    depends: cluster_programs, suite: ['cluster', options == [] ? 'ci' : 'release'], timeout: cluster_timeout, priority: 4)
endforeach
test('disk_returned', find_program('disk_returned.sh'), args: [meson.project_build_root(), 'udp'],
  depends: cluster_programs, suite: ['cluster', 'release'], timeout: cluster_timeout, priority: 15)
foreach how : ['open', 'secure']
  test('second_address_' + how, find_program('second_address.sh'), args: [meson.project_build_root(), how],
    depends: cluster_programs, suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 4)
endforeach
test('xdp_queues', find_program('xdp_queues.sh'), suite: ['cluster', 'ci'])
test('small_buffer', find_program('small_buffer.sh'), args: meson.project_build_root(),
  depends: cluster_programs, suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 1)
writer = executable('writer', 'writer.c', include_directories: inc_wire, dependencies: client_dep)
dead_hosts = [meson.project_build_root(), files('test_dead_hosts.py')]
test('dead_hosts', python_test, args: [dead_hosts, 'Members', 'Clients'], depends: [subnet_programs, writer],
  suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 15)
test('dead_hosts_long', find_program('dead_hosts.sh'), args: meson.project_build_root(),
  depends: [subnet_programs, writer], suite: ['cluster', 'release'], timeout: cluster_timeout, is_parallel: false)
test('new_mac', python_test, args: [meson.project_build_root(), files('test_new_mac.py')], depends: subnet_programs,
  suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 4)
test('gso', find_program('gso.sh'), args: [meson.project_build_root(), 'udp'],
  depends: [cluster_programs, accelerator_imitations], suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 3)
test('silent_names', find_program('silent_names.sh'), args: meson.project_build_root(),
  depends: cluster_programs, suite: ['cluster', 'release'], timeout: cluster_timeout, priority: 12)
test('revocation', find_program('revocation.sh'), args: [meson.project_build_root(), 'udp'],
  depends: cluster_programs, suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 20)
test('credentials', find_program('credentials.sh'), args: [meson.project_build_root(), 'udp'],
  depends: cluster_programs, suite: ['cluster', 'release'], timeout: cluster_timeout, priority: 22)
# Secure clusters from `conclave cluster new`. Tests with `grace` wait for the 60 s in which withdrawn tickets still work.
handshake_flood = executable('handshake_flood', 'handshake_flood.c', dependencies: security_dep)
foreach name, how : {
    'expel_udp': [30, 'expel', 'udp'], 'expel_dpdk': [21, 'expel', 'dpdk'], 'expel_grace': [75, 'expel', 'udp', 'grace'],
    'expel_restore': [12, 'expel_restore', 'udp'], 'expel_groups': [21, 'expel_groups', 'udp'],
    'ticket_keys': [21, 'ticket_keys', 'udp', '3', '1'], 'ticket_keys_alone': [21, 'ticket_keys', 'udp', '1', '1'],
    'ticket_keys_groups': [21, 'ticket_keys', 'udp', '3', '2'], 'ticket_keys_dpdk': [25, 'ticket_keys', 'dpdk', '3', '1'],
    'certificates': [21, 'certificates', 'udp'], 'certificates_grace': [75, 'certificates', 'udp', 'grace'],
    'own_authority': [3, 'own_authority', 'udp'], 'pre_shared': [21, 'pre_shared', 'udp'],
    'secret': [21, 'secret', 'udp'], 'handshake_flood': [3, 'handshake_flood', 'udp']}
  arguments = [meson.project_build_root()]
  foreach i : range(2, how.length())
    arguments += how[i]
  endforeach
  test(name, find_program(how[1] + '.sh'), args: arguments, depends: [cluster_programs, handshake_flood],
    suite: ['cluster', name in ['expel_restore', 'expel_groups', 'own_authority', 'handshake_flood'] ? 'ci' : 'release'],
    timeout: cluster_timeout, priority: how[0])
endforeach
foreach page, seconds : {'addresses': 1, 'backup': 3, 'disks': 2, 'members': 4, 'recovering': 3, 'upgrading': 2,
    'open-to-secure': 3, 'roles': 3, 'revoking': 6}
  test('operating_' + page.underscorify(), find_program('operating.sh'), args: [meson.project_build_root(), page], depends: cluster_programs,
    suite: ['cluster', page in ['open-to-secure', 'revoking'] ? 'release' : 'ci'], timeout: cluster_timeout, priority: seconds)
endforeach
# These also run gateways, and are skipped in a build without them.
with_gateway = cluster_programs + (gateway ? [conclave_gateway] : [])
foreach page, seconds : {'rotating': 30, 'gateway-users': 6, 'first-cluster': 20}
  test('operating_' + page.underscorify(), find_program('operating.sh'), args: [meson.project_build_root(), page],
    depends: with_gateway, suite: ['cluster', 'release'], timeout: cluster_timeout, priority: seconds)
endforeach
test('gateway_files', find_program('gateway_files.sh'), args: meson.project_build_root(), depends: with_gateway,
  suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 3)
if gateway
  test('dumps', python_test, args: [meson.project_build_root(), files('test_dumps.py')],
    depends: [conclaved, conclave_cli, conclave_gateway, canary], suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 3)
endif
test('damaged_disk', python_test,
  args: [meson.project_build_root(), files('damaged_disk.py'), '--trials', '12', '--jobs', '2'],
  depends: cluster_programs, suite: ['cluster', 'release'], timeout: cluster_timeout, priority: 16)
test('tokens', python_test, args: [meson.project_build_root(), files('test_tokens.py')],
  depends: [conclaved, conclave_cli], suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 8)
full_neighbours = shared_module('full_neighbours', 'full_neighbours.c', override_options: ['b_sanitize=none'],
  c_args: preload_args)
foreach name : ['ok_to_stop', 'bootstrap', 'start_check', 'risks', 'backups', 'split_files', 'adoption', 'ranks',
    'restart']
  test(name, python_test, args: [meson.project_build_root(), files('test_' + name + '.py')],
    depends: name == 'risks' ? [subnet_programs, full_neighbours] : [conclaved, conclave_cli],
    suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 8)
endforeach
foreach name, how : {'crowds': ['Quick', 'ci', 12], 'crowds_watches': ['Watches', 'release', 40],
    'crowds_floods': ['Floods', 'release', 30]}
  test(name, python_test, args: [meson.project_build_root(), files('test_crowds.py'), how[0]],
    depends: [subnet_programs, conclave_bench, processes], suite: ['cluster', how[1]], is_parallel: how[1] == 'ci',
    env: unfilled, timeout: cluster_timeout, priority: how[2])
endforeach
test('thread_limit', python_test, args: [meson.project_build_root(), files('test_thread_limit.py')],
  depends: [conclaved, conclave_cli], suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 3)
test('write_budget_nodes', python_test, args: [meson.project_build_root(), files('test_write_budget.py')],
  depends: [conclaved, conclave_cli, conclave_bench], suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 3)
test('new_certificate', find_program('key_copies.sh'), args: meson.project_build_root(), depends: cluster_programs,
  suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 5)
test('key_files', find_program('key_files.sh'), args: meson.project_build_root(), depends: cluster_programs,
  suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 2)
foreach port : ['udp', 'dpdk']
  test('user_' + port, find_program('user.sh'), args: [meson.project_build_root(), port], depends: cluster_programs,
    suite: ['cluster', port == 'dpdk' ? 'release' : 'ci'], timeout: cluster_timeout, priority: 3)
endforeach
foreach way, seconds : {'load': 2, 'link': 15}
  test('programs_' + way, find_program('programs.sh'), args: [meson.project_build_root(), way],
    depends: [cluster_programs, libconclave_shared, libconclave_static],
    suite: ['cluster', way == 'link' ? 'release' : 'ci'], timeout: cluster_timeout, priority: seconds,
    is_parallel: false)
endforeach
# Hosts. The suite `split` also runs under ThreadSanitizer.
foreach port : ['udp', 'dpdk']
  foreach kind : ['open', 'secure']
    test('split_@0@_@1@'.format(port, kind), find_program('split.sh'), args: [meson.project_build_root(), port, kind],
      env: sanitized ? {'CLUSTER_PROFILE': 'wide-area', 'CLUSTER_STATUS_MS': '4000'} : {'CLUSTER_PROFILE': 'default'},
      depends: cluster_programs, suite: ['cluster', 'split', port == 'dpdk' and kind == 'secure' ? 'ci' : 'release'],
      timeout: cluster_timeout, priority: 10)
  endforeach
  test('placement_' + port, find_program('placement.sh'), args: [meson.project_build_root(), port],
    depends: cluster_programs, suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 3)
endforeach
foreach name : ['tmpfs', 'xfs', 'btrfs']
  test('file_system_' + name, find_program('file_systems.sh'), args: [meson.project_build_root(), name],
    depends: cluster_programs, suite: ['cluster', name == 'tmpfs' ? 'ci' : 'release'], timeout: cluster_timeout, priority: 6)
endforeach
foreach way : ['worker', 'separate']
  test('stalled_disk_' + way, find_program('stalled_disk.sh'), args: [meson.project_build_root(), way],
    depends: cluster_programs, suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 3)
endforeach
watch_load = executable('watch_load', 'watch_load.c', include_directories: inc_wire, dependencies: client_dep)
foreach how : [['udp', 'open'], ['udp', 'secure'], ['dpdk', 'open']]
  test('watch_load_' + '_'.join(how), find_program('watch_load.sh'), args: [meson.project_build_root(), how],
    depends: [cluster_programs, watch_load], suite: ['cluster', 'release'], timeout: cluster_timeout, priority: 20)
endforeach
# The Byzantine mode. examples/meson.build has the test with an adversary.
foreach name, words : {'bft_kills_udp': ['bft_kills', 'udp'], 'bft_kills_dpdk': ['bft_kills', 'dpdk'], 'bft_operating': ['bft_operating', 'udp']}
  test(name, find_program(words[0] + '.sh'), args: [meson.project_build_root(), words[1]], depends: cluster_programs,
    suite: ['cluster', words[1] == 'udp' ? 'ci' : 'release'], timeout: cluster_timeout, priority: 12)
endforeach
# The operating tests in that mode. These others run only with Raft:
#   - tests of what the mode lacks: changes of members, groups, beacons, packs, secrets, shared ticket keys, relays,
#     --first-start, and snapshot files that shrink. bft_transfer tests new addresses;
#   - tests that follow Raft's rules for three nodes, such as first_start, lost_disk, recover, damaged_disk and health.
#     bft_kills and bft_operating do the same for this mode;
#   - garbage, which forges open frames (security_bft sends garbage), and watch_load, which is sized for Raft's rate;
#   - tests of the host, its ports and its disk stage, which don't know the protocol.
foreach name, seconds : {'kills': 20, 'pause': 10, 'exclusion': 12, 'damage': 12, 'disk_full': 12, 'disks_full': 40,
    'scrub': 20, 'gauges': 5, 'security': 25, 'owners': 5, 'credentials': 22, 'expiry': 8, 'revocation': 20,
    'certificates': 21, 'own_authority': 5, 'handshake_flood': 4, 'split': 15, 'gateway_files': 5}
  test(name + '_bft', find_program(name + '.sh'), args: [meson.project_build_root(), 'udp', name == 'split' ? 'secure' : []],
    env: {'CLUSTER_BFT': '1'}, depends: [with_gateway, handshake_flood], suite: ['cluster', 'release'], timeout: cluster_timeout,
    priority: seconds)
endforeach
# The idle policies, and captures of the ports.
foreach policy : ['auto', 'spin', 'yield', 'sleep']
  test('idle_' + policy, find_program('idle.sh'), args: [meson.project_build_root(), policy], depends: cluster_programs,
    suite: ['cluster', policy == 'spin' ? 'ci' : 'release'], timeout: cluster_timeout, priority: 4)
  test('idle_three_' + policy, find_program('idle.sh'), args: [meson.project_build_root(), policy],
    env: {'CLUSTER_NODES': '3'}, depends: cluster_programs, suite: ['cluster', 'release'], timeout: cluster_timeout, priority: 8)
endforeach
test('idle_real_time', find_program('idle.sh'), args: [meson.project_build_root(), 'sleep', 'real-time'],
  depends: cluster_programs, suite: ['cluster', 'ci'], timeout: cluster_timeout, priority: 2)
foreach name, suites : {'dpdk_open': ['release'], 'dpdk_secure': ['release'], 'udp_open': ['release', 'split'], 'udp_secure': ['release']}
  test('capture_' + name, find_program('capture.sh'), args: [meson.project_build_root(), name.split('_')],
    depends: [cluster_programs, dissector], suite: ['cluster'] + suites, timeout: cluster_timeout, priority: 8)
endforeach
# `conclave qualify`. Each entry has the script, the port and the case. Those with `true` run in CI.
foreach how : [['qualify', 'udp', 'plain', true], ['qualify', 'udp', 'refusals', true],
    ['qualify', 'net_af_xdp', 'plain'], ['qualify', 'net_af_xdp', 'refusals'], ['qualify', 'net_af_packet', 'refusals'],
    ['qualify', 'udp6', 'secure'], ['qualify', 'udp', 'secure'], ['qualify', 'udp', 'alone'], ['qualify', 'udp', 'nine'],
    ['qualify', 'udp', 'split'], ['qualify', 'net_af_packet', 'split'], ['qualify', 'udp', 'byzantine'],
    ['qualify', 'udp', 'late'], ['qualify_faults', 'udp', 'own_mtu'], ['qualify_faults', 'udp', 'frozen'],
    ['qualify_faults', 'udp', 'one_way'], ['qualify_faults', 'udp', 'node'], ['qualify_faults', 'udp', 'settings'],
    ['qualify_faults', 'udp', 'killed', true], ['qualify_faults', 'udp', 'killed_early'],
    ['qualify_faults', 'net_af_xdp', 'interrupted']]
  test('qualify_@0@_@1@'.format(how[2], how[1]), find_program(how[0] + '.sh'),
    args: [meson.project_build_root(), how[1], how[2]], depends: [conclaved, conclave_cli],
    suite: ['cluster', how.length() > 3 ? 'ci' : 'release'], timeout: cluster_timeout, priority: how[2] == 'late' ? 95 : 7)
endforeach
foreach port : ['udp', 'net_af_xdp']
  test('qualify_bench_' + port, find_program('qualify.sh'), args: [meson.project_build_root(), port, 'bench'],
    depends: [conclaved, conclave_cli, conclave_bench], suite: ['cluster', 'release'], timeout: cluster_timeout,
    is_parallel: false)
endforeach
# `disk` runs alone: a thread that waits for a CPU cannot see that the stalls come at even intervals.
foreach fault : ['loss', 'mtu', 'disk', 'cpu', 'silent']
  foreach port : ['udp', 'net_af_xdp']
    test('qualify_@0@_@1@'.format(fault, port), find_program('qualify_faults.sh'),
      args: [meson.project_build_root(), port, fault], depends: conclave_cli, suite: ['cluster', 'release'],
      timeout: cluster_timeout, priority: 12, is_parallel: fault != 'disk')
  endforeach
endforeach

# The tests of the engine share a virtual network and a cluster without Raft.
names = ['engine', 'seek', 'locks', 'holding', 'orphans', 'several', 'watch', 'groups', 'session', 'many',
  'timers', 'feed', 'refusals', 'commit', 'keeping', 'tasks', 'shortcuts', 'agree', 'abandoned', 'renewals',
  'invariants', 'congestion']
engine_fakes = files('fake_cluster.c', 'fake_watch.c', 'harness.c', '../../../dataplane/node/watch/watch_past.c')
sources = engine_fakes
foreach name : names
  sources += 'test_' + name + '.c'
endforeach
program = executable('unit_engine', sources, include_directories: inc_node,
  dependencies: [suite_dep, engine_dep, machine_dep])
foreach name : names
  test('client_' + name, program, args: 'client_' + name, suite: 'unit', timeout: 120)
endforeach

# The same cluster behind real handshakes and channels. The program replaces time(), also for OpenSSL.
program = executable('unit_sealing', 'test_sealing.c', 'test_crowd.c', 'test_node_tickets.c', 'sealed_world.c',
  '../security/parties.c',
  '../../../client/library/sealing.c', '../../../client/library/search.c', '../../../client/library/tickets.c',
  '../../../client/library/sealing_tickets.c', '../../../client/library/sealing_node_tickets.c',
  '../../../client/library/node_tickets.c', engine_fakes, export_dynamic: true,
  include_directories: [inc_node, include_directories('../security', '../../../client/library')],
  dependencies: [suite_dep, engine_dep, machine_dep, security_dep, names_dep])
foreach name, tier : {'sealing': [], 'crowd': 'ci', 'node_tickets': []}
  test('client_' + name, program, args: 'client_' + name, suite: ['unit', tier], timeout: 120, priority: 5)
endforeach

# What people write on the command line.
test('client_words', executable('test_client_words', 'test_words.c', cli_text_sources,
  include_directories: [inc_wire, inc_cli],
  dependencies: [client_dep, cmocka, dependency('jansson')]), suite: 'unit')

test('client_guard', executable('test_client_guard', 'test_guard.c', guard_decision_sources,
  include_directories: [inc_public, inc_cli], dependencies: cmocka), suite: 'unit')

test('client_socket', executable('test_client_socket', 'test_socket.c', '../../../client/library/transport_socket.c',
  link_args: '-Wl,--wrap=sendto,--wrap=sendmsg',
  include_directories: [inc_public, include_directories('../../../client/library')],
  dependencies: [cmocka, engine_dep, names_dep]), suite: 'unit')

test('client_names', executable('test_client_names', 'test_names.c', link_args: '-Wl,--wrap=getaddrinfo',
  dependencies: [cmocka, names_dep]), suite: 'unit')

# A recipe by itself, with the library played by the test.
test('client_observer', executable('test_client_observer', 'test_observer.c',
  '../../../client/recipes/observer.c',
  include_directories: [inc_public, inc_security, include_directories('../../../client/library')],
  dependencies: [cmocka, engine_dep, names_dep]), suite: 'unit')

test('client_backup', executable('test_client_backup', 'test_backup.c', '../../../client/library/backup.c',
  include_directories: [inc_public, inc_security, inc_library],
  dependencies: [cmocka, engine_dep, names_dep]), suite: 'unit')

test('client_agent_parts', executable('test_client_agent_parts', 'test_agent_parts.c',
  '../../../client/agent/pool.c', '../../../client/agent/failures.c', '../../../client/library/status.c',
  include_directories: [inc_public, inc_security, inc_library, include_directories('../../../client/agent')],
  dependencies: [cmocka, engine_dep, names_dep]), suite: 'unit')

test('client_listing', executable('test_client_listing', 'test_listing.c', '../../../cli/subcommands/listing.c',
  include_directories: [inc_public, inc_cli],
  dependencies: [wire_dep, cmocka]), suite: 'unit', timeout: 60)

# What a program sees of the library: exported names, headers by themselves, pkg-config's answer.
test('client_library', files('library.sh'), suite: 'unit', timeout: 60, is_parallel: false,
  args: [meson.project_source_root() / 'include', libconclave_shared, libconclave_static,
    meson.project_build_root() / 'meson-private'])

# The library itself against three real nodes on loopback.
names = ['live', 'call', 'recipes', 'follower', 'handles', 'fork', 'threads', 'program', 'stack', 'large', 'kept',
  'grants', 'queue', 'keys', 'agent']
sources = ['live.c']
foreach name : names
  sources += 'test_' + name + '.c'
endforeach
program = executable('unit_library', sources, link_args: '-Wl,--wrap=malloc',
  dependencies: [suite_dep, client_dep, threads, openssl.partial_dependency(compile_args: true, includes: true)])
foreach name : names
  test('client_' + name, program, args: ['client_' + name, conclave_cli], timeout: 120,
    suite: name in ['threads', 'program', 'kept', 'grants', 'keys', 'agent'] ? ['unit', 'threads'] : 'unit')
endforeach
test('client_clocks', executable('test_client_clocks', 'test_clocks.c', 'live.c',
    dependencies: [client_dep, cmocka, threads]),
  suite: 'unit', timeout: 60, args: conclave_cli)
test('client_pause', executable('test_client_pause', 'test_pause.c', 'live.c', '../../../cli/base/loop.c',
    include_directories: [inc_wire, inc_cli], dependencies: [client_dep, cmocka, threads]),
  suite: ['unit', 'ci'], timeout: 60, args: conclave_cli, depends: conclaved)
test('client_dpdk', executable('test_client_dpdk', 'test_dpdk.c', 'live.c',
    dependencies: [client_dpdk_dep, ring_devices_dep]),
  suite: 'unit', timeout: 60, args: conclave_cli)

# libconclave, the C client. Begin with engine/engine.h: the protocol, without system calls. library/handle.h adds
# sockets, a clock and the public API. agent/ serves the bindings, recipes/ has barriers and the like,
# dpdk/ a DPDK transport, and announce/ talks to `conclave lock`.
conclave_engine = static_library('conclave_engine',
  'engine/engine.c', 'engine/operations.c', 'engine/cluster.c', 'engine/keys.c',
  'engine/common/counters.c', 'engine/common/entry.c', 'engine/common/timers.c',
  'engine/requests/admit.c', 'engine/requests/agree.c', 'engine/requests/agree_feed.c', 'engine/requests/agree_watch.c',
  'engine/requests/members.c', 'engine/requests/paths.c', 'engine/requests/problem.c', 'engine/requests/question.c',
  'engine/requests/receive.c', 'engine/requests/reply.c', 'engine/requests/request.c', 'engine/requests/requests.c',
  'engine/requests/retired.c', 'engine/requests/retry.c', 'engine/requests/revoked.c', 'engine/requests/round_trip.c',
  'engine/requests/congestion.c', 'engine/requests/early_copy.c', 'engine/requests/subscription.c',
  'engine/requests/route.c', 'engine/requests/seek.c', 'engine/requests/send.c', 'engine/requests/session.c',
  'engine/requests/gso.c', 'engine/requests/abandoned.c', 'engine/requests/invariants.c',
  'engine/locks/acquire_all.c', 'engine/locks/claim.c', 'engine/locks/convert.c', 'engine/locks/grant.c',
  'engine/locks/keep.c', 'engine/locks/lease.c', 'engine/locks/local.c', 'engine/locks/locks.c',
  'engine/locks/orphan.c', 'engine/locks/wanted.c', 'engine/locks/fence.c',
  'engine/locks/hold.c', 'engine/locks/cover.c', 'engine/locks/invariants.c',
  'engine/watches/feed.c', 'engine/watches/mirror.c', 'engine/watches/watch.c',
  'engine/transfers/cleanup.c',
  'engine/transfers/commit.c', 'engine/transfers/fetch.c', 'engine/transfers/steps.c', 'engine/transfers/transfer.c',
  'engine/transfers/emulate.c', 'engine/transfers/listing.c', 'engine/transfers/lookup.c', 'engine/transfers/outcome.c',
  'engine/transfers/plan.c', 'engine/transfers/single.c', 'engine/transfers/task.c', 'engine/transfers/transaction.c',
  include_directories: [inc_public, inc_wire, inc_engine])
# For the simulator and the tests: the engine without the library.
engine_dep = declare_dependency(link_with: conclave_engine, dependencies: wire_dep,
  include_directories: [inc_public, inc_engine])

# The command line needs these functions too, and libconclave.a hides its own copy.
conclave_announce = static_library('conclave_announce', 'announce/announce.c', dependencies: threads)
inc_announce = include_directories('announce')

# The library, with the engine and the codec in it. Both kinds show conclave_* and nothing else.
conclave_whole = static_library('conclave_whole',
  'library/status.c', 'library/endpoints.c', 'library/owner.c', 'library/handle.c', 'library/groups.c',
  'library/results.c', 'library/start.c', 'library/leases.c', 'library/nodes.c', 'library/locks.c', 'library/keys.c',
  'library/watch.c', 'library/blocking.c', 'library/transport_socket.c',
  'library/members.c', 'library/backup.c', 'library/drive.c', 'library/background.c', 'library/holders.c',
  'library/access.c', 'library/revocation.c', 'library/call.c', crc_plain_source,
  'library/upgrade.c', 'library/proof.c', 'library/key_calls.c', 'library/key_watch.c', 'library/kept.c',
  'library/grants.c', 'library/queue.c', 'library/result_copy.c', 'library/revoker.c',
  'library/standby.c', 'library/released.c',
  openssl.found() ? ['library/sealing.c', 'library/search.c', 'library/tickets.c', 'library/credentials.c',
    'library/sealing_tickets.c', 'library/sealing_node_tickets.c',
    'library/node_tickets.c', 'library/verifier.c'] : 'library/without_openssl.c',
  'agent/agent.c', 'agent/arguments.c', 'agent/failures.c', 'agent/holding.c', 'agent/items.c', 'agent/pool.c',
  'agent/running.c', 'agent/sending.c', 'agent/waiting.c', 'agent/watching.c',
  'recipes/wait.c', 'recipes/guard.c', 'recipes/count.c', 'recipes/barrier.c', 'recipes/group.c',
  'recipes/rate.c', 'recipes/observer.c', 'recipes/follower.c', 'recipes/cache.c',
  include_directories: [inc_public, inc_wire, inc_engine, inc_security, inc_announce, inc_library, inc_names,
    include_directories('recipes')],
  link_whole: [conclave_engine, conclave_announce, conclave_names, conclave_wire, conclave_operations]
    + (openssl.found() ? [conclave_security] : []), dependencies: threads,
  # With exceptions, a cancelled thread would release the handle's guard twice.
  c_args: '-fno-exceptions')
export_map_argument = '-Wl,--version-script=' + meson.current_source_dir() / 'conclave.map'
libconclave_shared = shared_library('conclave', link_whole: conclave_whole,
  dependencies: [threads, openssl_linked], version: meson.project_version(), soversion: '0',
  # A thread that waits for the name server can outlive its handle, so dlclose() must not unload the code.
  link_args: [export_map_argument, '-Wl,-z,nodelete'],
  link_depends: files('conclave.map'), install: true)
binutils = {}
if meson.is_cross_build()
  # The compiler knows where the programs for its target are.
  foreach name : ['ld', 'objcopy', 'ar']
    binutils += {name.to_upper(): run_command(cc.cmd_array(), '-print-prog-name=' + name, check: true).stdout().strip()}
  endforeach
endif
if get_option('b_lto') and cc.get_id() == 'gcc'
  binutils += {'LTO_CC': ' '.join(cc.cmd_array())}
endif
libconclave_static = custom_target('libconclave.a', input: conclave_whole,
  output: 'libconclave.a', command: [files('combine.sh'), '@INPUT@', '@OUTPUT@', openssl_archives], env: binutils,
  install: true, install_dir: get_option('libdir'))
client_dep = declare_dependency(link_with: libconclave_static, dependencies: [threads, openssl_linked],
  include_directories: inc_public)
conclave_dep = client_dep # for projects that have this one as a subproject
meson.override_dependency('conclave', conclave_dep)

import('pkgconfig').generate(libconclave_shared, name: 'conclave', filebase: 'conclave',
  description: 'Locks, elections, agreed values and watches of a Conclave cluster')

if server
  # libconclave-dpdk adds DPDK ports to libconclave. It is installed only as a shared library, like DPDK's drivers.
  conclave_dpdk = static_library('conclave_dpdk', 'dpdk/dpdk.c', 'dpdk/options.c', 'dpdk/channel.c',
    include_directories: [inc_public, inc_port, inc_engine, inc_library, inc_names])
  client_dpdk_dep = declare_dependency(link_with: conclave_dpdk, dependencies: [client_dep, port_dpdk_dep])
  libconclave_dpdk = shared_library('conclave-dpdk', link_whole: conclave_dpdk, link_with: libconclave_shared,
    dependencies: port_dpdk_dep, version: meson.project_version(), soversion: '0',
    link_args: export_map_argument,
    link_depends: files('conclave.map'), install: true)
  import('pkgconfig').generate(name: 'conclave-dpdk', libraries: ['-L${libdir}', '-lconclave-dpdk'],
    requires: 'conclave = ' + meson.project_version(), description: 'libconclave over a DPDK port')
endif

# cli/meson.build describes these programs. Meson puts them into the folder that links them.
if server or (not meson.is_subproject() and cli_deps[0].found() and cli_deps[1].found())
  cli_uses = [cli_deps, client_dep, names_dep, view_dep, descriptions_dep,
    declare_dependency(link_with: conclave_announce, include_directories: [inc_announce, inc_cli])]
  cli_dep = declare_dependency(dependencies: cli_uses, link_with: static_library('conclave_cli', cli_sources,
    include_directories: [recovery_includes, inc_security], dependencies: cli_uses))
  conclave_tools = []
  if server
    conclave_tools = executable('conclave-tools', cli_tools_sources, install: true,
      dependencies: [cli_dep, cli_tools_deps, client_dpdk_dep])
  endif
  # With link_depends, whoever builds conclave also gets the program that it starts.
  conclave_cli = executable('conclave', cli_main_source, dependencies: [cli_dep, backup_plain_dep],
    link_depends: conclave_tools, install: true)
endif

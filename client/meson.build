# The client: engine (pure), library (sockets, clock), recipes, command line. Below them is only the
# wire format.
inc_engine = include_directories('engine')
conclave_engine = static_library('conclave_engine',
  'engine/engine.c', 'engine/operations.c', 'engine/cluster.c', 'engine/writes.c', 'engine/keys.c',
  'engine/common/counters.c', 'engine/common/entry.c', 'engine/common/timers.c',
  'engine/requests/admit.c', 'engine/requests/agree.c', 'engine/requests/agree_watch.c', 'engine/requests/call.c',
  'engine/requests/members.c', 'engine/requests/paths.c', 'engine/requests/problem.c', 'engine/requests/question.c',
  'engine/requests/receive.c', 'engine/requests/reply.c', 'engine/requests/request.c', 'engine/requests/requests.c',
  'engine/requests/retired.c', 'engine/requests/retry.c', 'engine/requests/revoked.c', 'engine/requests/round_trip.c',
  'engine/requests/route.c', 'engine/requests/seek.c', 'engine/requests/send.c', 'engine/requests/session.c',
  'engine/requests/train.c',
  'engine/locks/acquire_all.c', 'engine/locks/claim.c', 'engine/locks/convert.c', 'engine/locks/grant.c',
  'engine/locks/keep.c', 'engine/locks/lease.c', 'engine/locks/local.c', 'engine/locks/locks.c',
  'engine/locks/orphan.c', 'engine/locks/wanted.c', 'engine/locks/fence.c',
  'engine/locks/use.c',
  'engine/watches/feed.c', 'engine/watches/mirror.c', 'engine/watches/watch.c',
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
  'library/results.c', 'library/start.c', 'library/leases.c', 'library/nodes.c', 'library/locks.c', 'library/keys.c', 'library/txn.c',
  'library/watch.c', 'library/blocking.c', 'library/blocking_keys.c', 'library/transport_socket.c',
  'library/members.c', 'library/backup.c', 'library/drive.c', 'library/background.c', 'library/holders.c',
  'library/access.c', 'library/revocation.c', 'library/call.c', 'library/unsized.c', crc_plain_source,
  'library/upgrade.c', 'library/proof.c', 'library/commit.c', 'library/key_calls.c', 'library/read.c', 'library/key_watch.c', 'library/kept.c',
  'library/grants.c', 'library/queue.c', 'library/result_copy.c', 'library/compat_locks.c',
  openssl.found() ? ['library/sealing.c', 'library/search.c', 'library/turns.c', 'library/tickets.c', 'library/credentials.c',
    'library/passes.c', 'library/verifier.c'] : 'library/without_openssl.c',
  'recipes/wait.c', 'recipes/guard.c', 'recipes/count.c', 'recipes/barrier.c', 'recipes/group.c',
  'recipes/rate.c', 'recipes/observer.c', 'recipes/follower.c', 'recipes/cache.c',
  include_directories: [inc_public, inc_wire, inc_engine, inc_security, inc_announce,
    include_directories('library', 'recipes', '../protocol/names')],
  link_whole: [conclave_engine, conclave_announce, conclave_names, conclave_wire, conclave_operations]
    + (openssl.found() ? [conclave_security] : []), dependencies: threads,
  # With exceptions, a cancelled thread would end its turn twice.
  c_args: ['-fno-exceptions', '-DCONCLAVE_VERSION="' + meson.project_version() + '"'])
libconclave_shared = shared_library('conclave', link_whole: conclave_whole,
  dependencies: [threads, openssl_linked], version: meson.project_version(), soversion: '0',
  # A thread that waits for the name server can outlive its handle, so dlclose() must not unload the code.
  link_args: ['-Wl,--version-script=' + meson.current_source_dir() / 'conclave.map', '-Wl,-z,nodelete'],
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

install_headers('../include/conclave.h')
install_headers('../include/conclave/election.h', '../include/conclave/groups.h', '../include/conclave/keys.h',
  '../include/conclave/watch.h', '../include/conclave/recipes.h', '../include/conclave/access.h',
  '../include/conclave/trace.h', '../include/conclave/admin.h', '../include/conclave/holders.h',
  '../include/conclave/kept.h', '../include/conclave/proof.h', '../include/conclave/call.h', '../include/conclave/commit.h',
  '../include/conclave/compat.h', '../include/conclave/leases.h', '../include/conclave/locks.h',
  '../include/conclave/nodes.h', '../include/conclave/queue.h', subdir: 'conclave')
import('pkgconfig').generate(libconclave_shared, name: 'conclave', filebase: 'conclave',
  description: 'Locks, elections, agreed values and watches of a Conclave cluster')

if server
  # libconclave-dpdk adds DPDK ports to libconclave. It is installed only as a shared library, like DPDK's drivers.
  conclave_dpdk = static_library('conclave_dpdk', 'dpdk/dpdk.c', 'dpdk/options.c', 'dpdk/channel.c',
    'dpdk/unsized.c',
    include_directories: [inc_public, inc_port, inc_engine, include_directories('library', '../protocol/names')])
  client_dpdk_dep = declare_dependency(link_with: conclave_dpdk, dependencies: [client_dep, port_dpdk_dep])
  libconclave_dpdk = shared_library('conclave-dpdk', link_whole: conclave_dpdk, link_with: libconclave_shared,
    dependencies: port_dpdk_dep, version: meson.project_version(), soversion: '0',
    link_args: '-Wl,--version-script=' + meson.current_source_dir() / 'conclave.map',
    link_depends: files('conclave.map'), install: true)
  install_headers('../include/conclave/dpdk.h', subdir: 'conclave')
  import('pkgconfig').generate(name: 'conclave-dpdk', libraries: ['-L${libdir}', '-lconclave-dpdk'],
    requires: 'conclave = ' + meson.project_version(), description: 'libconclave over a DPDK port')
endif

# The command line. Only offline/, tune/, qualify/ and the DPDK port need the server's libraries.
inc_cli = include_directories('cli/base', 'cli/guard', 'cli/verbs', 'cli/shell', 'cli/offline', 'cli/tune',
  'cli/qualify', 'cli/import')
# What people write, and how it is answered: unit tests take these too.
cli_text_sources = files('cli/base/args.c', 'cli/base/lexer.c', 'cli/base/output.c', 'cli/base/suggest.c',
  'cli/base/values.c', 'cli/verbs/txn_text.c')
guard_decision_sources = files('cli/guard/decisions.c', 'cli/guard/relay.c')
# conclave-import takes these too.
cli_base_sources = cli_text_sources + files(
  'cli/base/answer.c', 'cli/base/change.c', 'cli/base/command.c', 'cli/base/complete.c', 'cli/base/context.c',
  'cli/base/dispatch.c', 'cli/base/exit_status.c', 'cli/base/expiry.c', 'cli/base/help.c', 'cli/base/key_name.c',
  'cli/base/loop.c', 'cli/base/network.c', 'cli/base/verb.c', 'cli/import/import_verb.c')
cli_without_dpdk_source = files('cli/base/network_without_dpdk.c')
cli_sources = cli_base_sources + guard_decision_sources + files('cli/main.c', 'cli/import/launch.c',
  'cli/guard/descendants.c', 'cli/guard/guard.c', 'cli/guard/hold.c', 'cli/guard/hold_acquire.c',
  'cli/guard/hold_command.c', 'cli/guard/hold_watch.c', 'cli/guard/resignation.c',
  'cli/verbs/access.c', 'cli/verbs/addresses.c', 'cli/verbs/claims.c', 'cli/verbs/counters.c', 'cli/verbs/decide.c',
  'cli/verbs/elect.c', 'cli/verbs/fanout.c', 'cli/verbs/get.c', 'cli/verbs/survey.c', 'cli/verbs/survey_status.c',
  'cli/verbs/top.c', 'cli/verbs/top_screen.c', 'cli/verbs/cards.c', 'cli/verbs/gateways.c',
  'cli/verbs/holder.c', 'cli/verbs/leader.c', 'cli/verbs/lease.c', 'cli/verbs/listing.c', 'cli/verbs/lock.c',
  'cli/verbs/member.c', 'cli/verbs/shared_secret.c', 'cli/verbs/places.c', 'cli/verbs/put.c', 'cli/verbs/status.c', 'cli/verbs/trace.c',
  'cli/verbs/access_change.c', 'cli/verbs/revoke.c',
  'cli/verbs/upgrade.c', 'cli/verbs/proof.c', 'cli/verbs/del.c', 'cli/verbs/fences.c',
  'cli/verbs/internal.c', 'cli/verbs/internal_kind.c',
  'cli/verbs/txn.c', 'cli/verbs/watch.c', 'cli/shell/input.c', 'cli/shell/shell.c', 'cli/shell/worker.c')
subdir('cli/tune')
cli_sources += files('cli/offline/snapshot_save.c', 'cli/offline/stored.c', 'cli/offline/stored_backup.c')
cli_deps = [dependency('jansson', required: server), dependency('libedit', required: server)]
if server
  cli_sources += files('cli/base/network_dpdk.c',
    'cli/offline/cluster.c', 'cli/offline/credentials.c', 'cli/offline/dev_verb.c', 'cli/offline/doctor.c',
    'cli/offline/credentials_show.c', 'cli/offline/undone.c', 'cli/offline/upgrade_hold.c',
    'cli/offline/snapshot.c', 'cli/offline/wal.c')
  cli_sources += files('cli/offline/cluster_files.c', 'cli/offline/gateway_files.c', 'cli/offline/rotate.c')
  cli_sources += files('cli/offline/capture_pipe.c', 'cli/offline/capture_verb.c')
  cli_deps += pcapng_dep
  cli_sources += tune_sources
  cli_sources += processor_check_source
  subdir('cli/qualify')
  cli_deps += [qualify_dep, client_dpdk_dep, dev_dep, salvage_dep]
else
  cli_sources += cli_without_dpdk_source + files('cli/offline/without_server.c')
  foreach name : ['file', 'output', 'plain', 'save']
    cli_sources += files('../dataplane/salvage/backup_' + name + '.c')
  endforeach
  cli_deps += [client_dep, declare_dependency(include_directories: [inc_wire, include_directories('../dataplane/salvage')])]
endif
if server or (not meson.is_subproject() and cli_deps[0].found() and cli_deps[1].found())
  conclave_cli = executable('conclave', cli_sources, include_directories: inc_cli,
    c_args: '-DCONCLAVE_VERSION="' + meson.project_version() + '"', install: true,
    dependencies: [cli_deps, names_dep, view_dep, descriptions_dep,
      declare_dependency(link_with: conclave_announce, include_directories: inc_announce)])
  install_data('../scripts/completion.bash', rename: 'conclave',
    install_dir: get_option('datadir') / 'bash-completion/completions')
endif

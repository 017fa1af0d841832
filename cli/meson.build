# The command line: conclave, and conclave-tools, which adds all that needs the server's libraries.
# client/meson.build links both programs, because scripts know the first as build/client/conclave.
inc_cli = [include_directories('base', 'guard', 'subcommands', 'shell', 'offline', 'import'), inc_cli_delegated,
  inc_cli_tools]
# The parsers and the output. Unit tests link these too.
cli_text_sources = files('base/args.c', 'base/lexer.c', 'base/output.c', 'base/suggest.c', 'base/values.c',
  'subcommands/txn_text.c')
guard_decision_sources = files('guard/decisions.c', 'guard/relay.c')
# conclave-import links these too.
cli_base_sources = cli_text_sources + files('base/change.c', 'base/command.c', 'base/complete.c', 'base/context.c',
  'base/core_dumps.c', 'base/exit_status.c', 'base/expiry.c', 'base/help.c', 'base/key_name.c', 'base/loop.c',
  'base/network.c', 'base/program.c', 'base/subcommand.c', 'import/import_subcommand.c')
# In both programs.
cli_sources = cli_base_sources + guard_decision_sources + files('list.c', 'delegated/data_subcommands.c',
  'delegated/host_subcommands.c', 'delegated/key_subcommands.c', 'guard/descendants.c',
  'guard/guard.c', 'guard/hold.c', 'guard/hold_acquire.c', 'guard/hold_command.c', 'guard/hold_watch.c',
  'guard/resignation.c', 'subcommands/access.c', 'subcommands/addresses.c', 'subcommands/cards.c',
  'subcommands/claims.c', 'subcommands/counters.c', 'subcommands/credentials_show.c',
  'subcommands/decide.c', 'subcommands/del.c',
  'subcommands/elect.c', 'subcommands/fanout.c', 'subcommands/gateways.c', 'subcommands/get.c',
  'subcommands/holder.c', 'subcommands/init.c',
  'subcommands/internal.c', 'subcommands/internal_kind.c', 'subcommands/leader.c',
  'subcommands/lease.c', 'subcommands/listing.c', 'subcommands/lock.c', 'subcommands/member.c',
  'subcommands/ok_to_stop.c', 'subcommands/open_locks.c',
  'subcommands/places.c', 'subcommands/proof.c', 'subcommands/put.c',
  'subcommands/revoke.c', 'subcommands/shared_secret.c', 'subcommands/status.c', 'subcommands/survey.c',
  'subcommands/survey_status.c', 'subcommands/top.c', 'subcommands/top_screen.c', 'subcommands/trace.c',
  'subcommands/txn.c', 'subcommands/upgrade.c', 'subcommands/watch.c', 'shell/input.c', 'shell/shell.c',
  'shell/worker.c', 'offline/snapshot_save.c', 'offline/stored.c', 'offline/stored_backup.c')
cli_deps = [dependency('jansson', required: server), dependency('libedit', required: server)]
cli_main_source = files('main.c')
if server
  cli_tools_sources = tune_sources + processor_check_source + files('tools_main.c', 'base/network_dpdk.c',
    'offline/capture.c', 'offline/capture_pipe.c', 'offline/choices.c', 'offline/cluster.c', 'offline/cluster_files.c',
    'offline/credentials.c', 'offline/dev.c', 'offline/doctor.c', 'offline/gateway_files.c',
    'offline/rotate.c', 'offline/running_cluster.c', 'offline/snapshot.c', 'offline/undone.c',
    'offline/upgrade_hold.c', 'offline/wal.c')
  subdir('dev')
  cli_tools_deps = [pcapng_dep, qualify_dep, dev_dep, recovery_dep]
endif

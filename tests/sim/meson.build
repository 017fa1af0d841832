# The simulator runs whole clusters of production code with a simulated network, disk and clock.
checkers = static_library('sim_checkers', 'check_replay.c', 'check_rules.c', 'check_beliefs.c', 'check_keys.c',
  'check_watches.c', 'check_once.c', 'check_holds.c', dependencies: model_dep)
sim_sources = adversary_sources + files('sim_bft.c', 'sim_runs.c', 'sim_shrink.c', 'sim_world.c', 'sim_loop.c', 'sim_trace.c',
  'sim_merges.c', 'sim_work.c',
  'sim_net.c', 'sim_disk.c', 'sim_damage.c', 'sim_files.c', 'sim_losses.c', 'sim_rollback.c', 'sim_restore.c', 'sim_file.c', 'sim_memory.c', 'sim_client.c', 'sim_check.c', 'sim_reader.c',
  'sim_mischief.c', 'sim_task.c', 'sim_kept.c', 'sim_belief.c', 'sim_keys.c', 'sim_abandoned.c', 'sim_told.c', 'sim_heap.c', 'sim_commits.c', 'sim_watch.c', 'sim_logs.c', 'sim_faults.c', 'sim_ledger.c', 'sim_liveness.c', 'sim_members.c', 'sim_first_group.c', 'sim_operator.c', 'sim_orders.c', 'recorder.c',
  'sim_seal.c', 'sim_handshake.c', 'sim_handshaker.c', 'sim_dialer.c', 'sim_thief.c', 'sim_stranger.c', 'sim_kills.c', 'sim_scatter.c',
  'sim_deputy.c', 'sim_access.c', 'sim_access_rules.c', 'sim_guests.c',
  'sim_path.c', 'sim_coverage.c', 'sim_program.c', 'sim_worker.c', 'sim_fenced.c', 'sim_cached.c', 'sim_level.c',
  'scenario.c', 'scenario_world.c', 'scenario_caller.c', 'scenario_raft.c', 'scenario_links.c', 'scenario_access.c',
  'scenario_revocation.c', 'scenario_operator.c', 'scenario_keys.c', 'scenario_deferral.c', 'scenario_loss.c', 'scenario_write_budget.c',
  'scenario_snapshot.c', 'scenario_wal.c', 'scenario_disks.c', 'scenario_set_back.c', 'scenario_lock.c', 'scenario_service.c', 'scenario_engine.c', 'scenario_program.c', 'scenario_recovery.c',
  'scenario_watch.c', 'scenario_lists.c', 'sim_idle.c', 'sim_notices.c',
  'scenario_handover.c', 'scenario_ranks.c', 'scenario_members.c', '../disk/durable_names.c')
sim_wraps = adversary_wraps + ',--wrap=agree_take,--wrap=machine_apply,--wrap=machine_resume,--wrap=machine_query,--wrap=machine_apply_packed,--wrap=machine_snapshot_begin,--wrap=snapshot_take_begin,--wrap=snapshot_submit,--wrap=wire_request_is_of,--wrap=gate_seal,--wrap=gate_receive,--wrap=gate_admits_plain,--wrap=task_take_numbers,--wrap=service_propose_level,--wrap=service_on_notice'
sim = executable('sim', 'main.c', sim_sources, link_args: sim_wraps,
  link_with: checkers, include_directories: [inc_test_disk], dependencies: [model_dep, node_dep, engine_dep, recovery_dep])
# Only the tests that compare two runs need filled memory, to notice what was not initialized.
# A hundred runs take about 10 s on one core. Sanitizers make each run five times slower.
first = get_option('b_sanitize') == 'none' ? 100 : 20
last = get_option('b_sanitize') == 'none' ? 900 : 100
test('sim', sim, env: unfilled, args: ['--seeds', first.to_string()], suite: 'sim', timeout: 480, priority: 50)
test('sim_more', sim, env: unfilled, args: ['--seeds', (last - first).to_string(), '--from', (first + 1).to_string()],
  suite: ['sim', 'ci'], timeout: 480, priority: 40)
# Each scenario reproduces the situation of a published bug (scenario.h).
test('scenarios', sim, env: unfilled, args: '--scenarios', suite: ['sim', 'ci'], timeout: 240, priority: 20)
# The same seed must give the same run.
test('sim_twice', sim, args: ['--twice', '--seeds', '15', '--from', '5000'], suite: ['sim', 'ci'], timeout: 120, priority: 10)
# A stage that is polled before its wake-up time must do nothing, so the runs stay the same.
test('sim_check_wake', sim, args: ['--check-wake', '--seeds', '200', '--from', '6000'], suite: ['sim', 'release'], timeout: 480)
# The Byzantine mode, with adversaries. Its runs take twice as long.
bft_seeds = get_option('b_sanitize') == 'none' ? 150 : 20
test('sim_bft', sim, env: unfilled, args: ['--bft', '--seeds', (bft_seeds / 5).to_string()], suite: 'sim', timeout: 480, priority: 20)
test('sim_bft_check_wake', sim, args: ['--bft', '--check-wake', '--seeds', '20', '--from', '6000'],
  suite: ['sim', 'release'], timeout: 120)
test('sim_bft_more', sim, env: unfilled, args: ['--plans', '--seeds', bft_seeds.to_string(), '--from', '1000'], suite: ['sim', 'release'], timeout: 480, priority: 40)
test_bft = executable('test_bft', 'test_bft.c', 'test_bft_clients.c', 'test_bft_disks.c', 'test_bft_transfer.c',
  'test_bft_raises.c', 'test_work.c', 'test_crowd.c',
  objects: sim.extract_objects(sim_sources), link_args: sim_wraps, link_with: checkers,
  include_directories: [inc_test_disk], dependencies: [suite_dep, model_dep, node_dep, engine_dep, recovery_dep])
foreach name, tier : {'bft_nodes': 'ci', 'bft_clients': [], 'bft_disks': [], 'bft_raises': 'ci', 'bft_transfer': 'ci', 'sim_work': [],
    'sim_crowd': []}
  test(name, test_bft, env: unfilled, args: name, suite: ['unit', tier], timeout: 240, priority: 10)
endforeach
# The same program, with an engine whose files say when they run.
engine_folder = meson.project_source_root() / 'client/engine'
engine_files = run_command('find', engine_folder, '-name', '*.c', check: true).stdout().strip().split('\n')
if cc.get_id() == 'gcc' # in a header from -include, clang's __BASE_FILE__ names no file
  noting_engine = static_library('noting_engine', engine_files, include_directories: [inc_public, inc_wire, inc_engine],
    c_args: ['-finstrument-functions', '-include', meson.current_source_dir() / 'note_run.h'], override_options: 'optimization=0')
  sim_noting = executable('sim_noting', objects: sim.extract_all_objects(recursive: false), link_args: sim_wraps,
    link_whole: noting_engine, link_with: checkers, dependencies: [model_dep, node_dep, wire_dep, recovery_dep])
  test('sim_engine_files', find_program('engine_files'), env: unfilled, args: [sim_noting, files('not_run.txt')],
    suite: ['sim', 'ci'], timeout: 240)
endif
test('checkers',
  executable('test_checkers', 'test_checkers.c', link_with: checkers, dependencies: [model_dep, cmocka]),
  args: meson.current_source_dir(), suite: 'sim')
if gateway
  subdir('gateways')
endif

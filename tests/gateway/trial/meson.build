# The fault-injection trial (tests/gateway/trial/README.md).
trial_env = {'PYTHONDONTWRITEBYTECODE': '1'}
test('trial_checker', find_program('test_checker.py'), env: trial_env, suite: ['trial', 'ci'])
test('trial_verdict', find_program('test_trial.py'), env: trial_env, suite: ['trial', 'ci'])
workload_native = executable('workload_native', 'clients/native.c', dependencies: client_dep)
wrong_clock = shared_module('wrong_clock', 'wrong_clock.c', override_options: ['b_sanitize=none'],
  c_args: preload_args)
# Python cannot load a sanitized library. Such a build takes part through --gateways or --nodes.
if sanitized
  subdir_done()
endif
trial_script = find_program('trial.py')
trial_programs = [conclaved, conclave_cli, conclave_gateway, python_native, workload_native, wrong_clock,
  libconclave_shared]
# This seed pauses a gateway beside the busy writer, and lets the leader survive the outage.
short_trial_options = ['--seed', '268', '--history', '4', '--faults',
  'outage,cut_gateway,pause_gateway,lose_file,kill_node,busy_writer,large_reads,stuck_reader,certificates']
# For each test: about its seconds, its further suites, and its options.
foreach name, how : {'trial_short': [40, ['ci'], ['--workloads', 'built_in', short_trial_options]],
    'trial_each_fault': [80, ['release'], ['--workloads', 'built_in']],
    'trial_clients': [100, ['clients', 'release'], []]}
  # With all its clients, a trial needs a small machine for itself. The suites of other libraries would time out beside it.
  test(name, trial_script, args: [meson.project_build_root(), how[2]], env: trial_env, depends: trial_programs,
    is_parallel: 'clients' not in how[1],
    suite: ['trial'] + how[1], timeout: cluster_timeout, priority: how[0])
endforeach
# Beside an adversary, the cluster needs each of its other nodes. So this trial has the machine for itself.
test('trial_adversary', trial_script,
  args: [meson.project_build_root(), '--adversary', '--workloads', 'built_in', '--history', '4'],
  env: trial_env, depends: trial_programs + lying_conclaved, is_parallel: false, suite: ['trial', 'release'],
  timeout: cluster_timeout, priority: 100)

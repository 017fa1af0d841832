# Programs of the last release work with those of this source tree. A test builds what it needs of that commit from the
# repository's history. Without the history, the tests are skipped. The data of all releases is in tests/formats.
# Name: seconds (with the build), tier, script, arguments.
last_release = '2eb00c15f357'
upgrade_tests = {
  'followers_first': [70, 'ci', 'rolling.sh', ['followers']],
  'leader_first': [10, 'ci', 'rolling.sh', ['leader']],
  'hold': [40, 'ci', 'hold.sh', ['open']],
  'too_late': [5, 'ci', 'too_late.sh', []],
  'routine': [60, 'ci', 'routine.sh', []],
  'backup': [5, 'ci', 'backup.sh', ['raft']],
  'clients': [40, 'ci', 'clients.sh', []],
  'programs_abi': [40, 'ci', 'programs.sh', ['abi']],
  'programs_linked': [40, 'release', 'programs.sh', ['linked']],
  'programs_compiled': [40, 'release', 'programs.sh', ['compiled']],
  'in_memory': [10, 'release', 'rolling.sh', ['followers', 'memory']],
  'certificates': [60, 'release', 'secure.sh', ['certificates']],
  'pre_shared': [17, 'release', 'secure.sh', ['pre-shared']],
  'hold_certificates': [40, 'release', 'hold.sh', ['certificates']],
  'hold_pre_shared': [40, 'release', 'hold.sh', ['pre-shared']],
  'byzantine': [15, 'release', 'backup.sh', ['bft']],
  'lifecycle': [25, 'release', 'lifecycle.sh', []],
  'gateways': [120, 'release', 'gateways.sh', []],
  'scripts': [40, 'release', 'scripts.sh', []],
}
upgrade_programs = with_gateway + [libconclave_shared, brancher]
if gateway
  upgrade_programs += wrong_clock
  upgrade_tests += {
    'steps_open': [10, 'release', 'steps.sh', ['open']],
    'steps_secure': [10, 'ci', 'steps.sh', ['secure']],
    'held_at_level_6': [15, 'ci', 'held_lower.sh', ['0.1.0', '6']],
    'held_at_level_12': [15, 'release', 'held_lower.sh', ['0.6.0', '12']],
  }
endif
foreach name, row : upgrade_tests
  test('upgrade_' + name, find_program(row[2]), args: [meson.project_build_root()] + row[3],
    env: {'UPGRADE_FROM': last_release}, depends: upgrade_programs,
    suite: ['upgrade', row[1]], timeout: 900, priority: row[0], is_parallel: false)
endforeach
# A node refuses to start beside a running member of 0.7.0.
foreach name, row : {'too_old': [60, 'open'], 'too_old_secure': [10, 'secure'], 'too_old_bft': [15, 'bft']}
  test('upgrade_' + name, find_program('too_old.sh'), args: [meson.project_build_root(), row[1]],
    env: {'UPGRADE_FROM': '9ae3a60e4fcf'}, depends: upgrade_programs,
    suite: ['upgrade', 'ci'], timeout: 900, priority: row[0], is_parallel: false)
endforeach

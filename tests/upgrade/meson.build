# Programs and data of released commits work with those of this source tree. A test builds what it needs of such a
# commit from the repository's history. Without the history, all tests are skipped.
# Name: commit, seconds (with the build), tier, script, arguments.
# Each release costs a build, so CI has only the last two.
upgrade_tests = {
  '9ae3a60_followers_first': ['9ae3a60e4fcf', 70, 'ci', 'rolling.sh', ['followers']],
  '9ae3a60_leader_first': ['9ae3a60e4fcf', 10, 'ci', 'rolling.sh', ['leader']],
  '9ae3a60_too_late': ['9ae3a60e4fcf', 5, 'ci', 'too_late.sh', []],
  '9ae3a60_back': ['9ae3a60e4fcf', 10, 'release', 'back.sh', []],
  '9ae3a60_in_memory': ['9ae3a60e4fcf', 10, 'release', 'rolling.sh', ['followers', 'memory']],
  '9ae3a60_certificates': ['9ae3a60e4fcf', 60, 'release', 'secure.sh', ['certificates']],
  '9ae3a60_scripts': ['9ae3a60e4fcf', 40, 'release', 'scripts.sh', []],
  '1d3f1e1_followers_first': ['1d3f1e13cb68', 70, 'ci', 'rolling.sh', ['followers']],
  '1d3f1e1_certificates': ['1d3f1e13cb68', 60, 'release', 'secure.sh', ['certificates']],
  '1d3f1e1_gateways': ['1d3f1e13cb68', 60, 'release', 'gateways.sh', []],
  '1d3f1e1_backup': ['1d3f1e13cb68', 5, 'ci', 'backup.sh', ['raft']],
  '1d3f1e1_backup_bft': ['1d3f1e13cb68', 15, 'release', 'backup.sh', ['bft']],
  '1d3f1e1_leader_first': ['1d3f1e13cb68', 10, 'release', 'rolling.sh', ['leader']],
  '1d3f1e1_in_memory': ['1d3f1e13cb68', 10, 'release', 'rolling.sh', ['followers', 'memory']],
  '1d3f1e1_scripts': ['1d3f1e13cb68', 40, 'release', 'scripts.sh', []],
  '1d3f1e1_back': ['1d3f1e13cb68', 10, 'release', 'back.sh', []],
  '1d3f1e1_too_late': ['1d3f1e13cb68', 5, 'release', 'too_late.sh', []],
  'followers_first': ['d195fb6e975a', 45, 'release', 'rolling.sh', ['followers']],
  'leader_first': ['d195fb6e975a', 10, 'release', 'rolling.sh', ['leader']],
  'clients': ['d195fb6e975a', 30, 'release', 'clients.sh', []],
  'back': ['d195fb6e975a', 10, 'release', 'back.sh', []],
  'opens': ['d195fb6e975a', 14, 'release', 'opens.sh', []],
  'life': ['d195fb6e975a', 25, 'release', 'life.sh', []],
  'late': ['d195fb6e975a', 20, 'release', 'late.sh', []],
  'abd53bb_leader_first': ['abd53bb4f37a', 50, 'release', 'rolling.sh', ['leader']],
  'abd53bb_followers_first': ['abd53bb4f37a', 10, 'release', 'rolling.sh', ['followers']],
  'abd53bb_opens': ['abd53bb4f37a', 10, 'release', 'opens.sh', []],
  'abd53bb_certificates': ['abd53bb4f37a', 50, 'release', 'secure.sh', ['certificates']],
  'abd53bb_pre_shared': ['abd53bb4f37a', 17, 'release', 'secure.sh', ['pre-shared']],
  'abd53bb_kept': ['abd53bb4f37a', 10, 'release', 'kept.sh', []],
  'abd53bb_too_late': ['abd53bb4f37a', 5, 'release', 'too_late.sh', []],
  'abd53bb_hold': ['abd53bb4f37a', 40, 'release', 'hold.sh', ['open']],
  'abd53bb_hold_certificates': ['abd53bb4f37a', 40, 'release', 'hold.sh', ['certificates']],
  'abd53bb_hold_pre_shared': ['abd53bb4f37a', 40, 'release', 'hold.sh', ['pre-shared']],
  '7792acd_hold_certificates': ['7792acd1ad66', 40, 'release', 'hold.sh', ['certificates']],
  '7792acd_leader_first': ['7792acd1ad66', 50, 'release', 'rolling.sh', ['leader']],
  '7792acd_opens': ['7792acd1ad66', 10, 'release', 'opens.sh', []],
  '7792acd_back': ['7792acd1ad66', 10, 'release', 'back.sh', []],
  '7792acd_clients': ['7792acd1ad66', 30, 'release', 'clients.sh', []],
  '7792acd_certificates': ['7792acd1ad66', 17, 'release', 'secure.sh', ['certificates']],
  'e8ad88e_hold_certificates': ['e8ad88e97fcb', 70, 'release', 'hold.sh', ['certificates']],
  'e8ad88e_leader_first': ['e8ad88e97fcb', 10, 'release', 'rolling.sh', ['leader']],
  '48722f6_commits': ['48722f681788', 70, 'release', 'commits.sh', []],
  '48722f6_certificates': ['48722f681788', 17, 'release', 'secure.sh', ['certificates']],
  '48722f6_leader_first': ['48722f681788', 10, 'release', 'rolling.sh', ['leader']],
  '9543c37_tokens': ['9543c37f7139', 70, 'release', 'tokens.sh', []],
  '9543c37_certificates': ['9543c37f7139', 17, 'release', 'secure.sh', ['certificates']],
  '9543c37_leader_first': ['9543c37f7139', 10, 'release', 'rolling.sh', ['leader']],
  'e7adfa0_certificates': ['e7adfa01f569', 17, 'release', 'secure.sh', ['certificates']],
  'e7adfa0_leader_first': ['e7adfa01f569', 70, 'release', 'rolling.sh', ['leader']],
  'e7adfa0_kept': ['e7adfa01f569', 10, 'release', 'kept.sh', []],
  '3b3b8ba_certificates': ['3b3b8ba8c194', 17, 'release', 'secure.sh', ['certificates']],
  '3b3b8ba_leader_first': ['3b3b8ba8c194', 70, 'release', 'rolling.sh', ['leader']],
  '3b3b8ba_byzantine': ['3b3b8ba8c194', 5, 'release', 'byzantine.sh', []],
  'abd53bb_byzantine': ['abd53bb4f37a', 5, 'release', 'byzantine.sh', []],
  'byzantine': ['d195fb6e975a', 5, 'release', 'byzantine.sh', []],
}
foreach name, row : upgrade_tests
  test('upgrade_' + name, find_program(row[3]), args: [meson.project_build_root()] + row[4],
    env: {'UPGRADE_FROM': row[0]}, depends: with_gateway + [libconclave_shared, brancher, packer, keeper],
    suite: ['upgrade', row[2]], timeout: 900, priority: row[1], is_parallel: false)
endforeach
foreach prefix, commit : {'': '1d3f1e13cb68', '9ae3a60_': '9ae3a60e4fcf'}
  foreach how : ['abi', 'linked', 'compiled']
    test('upgrade_' + prefix + 'programs_' + how, find_program('programs.sh'), args: [meson.project_build_root(), how],
      env: {'UPGRADE_FROM': commit}, depends: [conclave_cli, libconclave_shared], suite: ['upgrade', 'release'],
      timeout: 900, priority: 40, is_parallel: false)
  endforeach
endforeach

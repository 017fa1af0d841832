# Programs and data of released commits work with those of this source tree. A test builds what it needs of such a
# commit from the repository's history. Without the history, all tests are skipped.
# Name: commit, seconds (with the build), whether only `./scripts/test --full` runs it, script, arguments.
# Each release costs a build, so the default suite has only the last one.
upgrade_tests = {
  '1d3f1e1_followers_first': ['1d3f1e13cb68', 70, false, 'rolling.sh', ['followers']],
  '1d3f1e1_certificates': ['1d3f1e13cb68', 60, true, 'secure.sh', ['certificates']],
  '1d3f1e1_gateways': ['1d3f1e13cb68', 60, true, 'gateways.sh', []],
  '1d3f1e1_backup': ['1d3f1e13cb68', 5, false, 'backup.sh', ['raft']],
  '1d3f1e1_backup_bft': ['1d3f1e13cb68', 15, true, 'backup.sh', ['bft']],
  '1d3f1e1_leader_first': ['1d3f1e13cb68', 10, true, 'rolling.sh', ['leader']],
  '1d3f1e1_in_memory': ['1d3f1e13cb68', 10, true, 'rolling.sh', ['followers', 'memory']],
  '1d3f1e1_scripts': ['1d3f1e13cb68', 40, true, 'scripts.sh', []],
  '1d3f1e1_back': ['1d3f1e13cb68', 10, true, 'back.sh', []],
  '1d3f1e1_too_late': ['1d3f1e13cb68', 5, true, 'too_late.sh', []],
  'followers_first': ['d195fb6e975a', 45, true, 'rolling.sh', ['followers']],
  'leader_first': ['d195fb6e975a', 10, true, 'rolling.sh', ['leader']],
  'clients': ['d195fb6e975a', 30, true, 'clients.sh', []],
  'back': ['d195fb6e975a', 10, true, 'back.sh', []],
  'opens': ['d195fb6e975a', 14, true, 'opens.sh', []],
  'life': ['d195fb6e975a', 25, true, 'life.sh', []],
  'late': ['d195fb6e975a', 20, true, 'late.sh', []],
  'abd53bb_leader_first': ['abd53bb4f37a', 50, true, 'rolling.sh', ['leader']],
  'abd53bb_followers_first': ['abd53bb4f37a', 10, true, 'rolling.sh', ['followers']],
  'abd53bb_opens': ['abd53bb4f37a', 10, true, 'opens.sh', []],
  'abd53bb_certificates': ['abd53bb4f37a', 50, true, 'secure.sh', ['certificates']],
  'abd53bb_pre_shared': ['abd53bb4f37a', 17, true, 'secure.sh', ['pre-shared']],
  'abd53bb_kept': ['abd53bb4f37a', 10, true, 'kept.sh', []],
  'abd53bb_too_late': ['abd53bb4f37a', 5, true, 'too_late.sh', []],
  'abd53bb_hold': ['abd53bb4f37a', 40, true, 'hold.sh', ['open']],
  'abd53bb_hold_certificates': ['abd53bb4f37a', 40, true, 'hold.sh', ['certificates']],
  'abd53bb_hold_pre_shared': ['abd53bb4f37a', 40, true, 'hold.sh', ['pre-shared']],
  '7792acd_hold_certificates': ['7792acd1ad66', 40, true, 'hold.sh', ['certificates']],
  '7792acd_leader_first': ['7792acd1ad66', 50, true, 'rolling.sh', ['leader']],
  '7792acd_opens': ['7792acd1ad66', 10, true, 'opens.sh', []],
  '7792acd_back': ['7792acd1ad66', 10, true, 'back.sh', []],
  '7792acd_clients': ['7792acd1ad66', 30, true, 'clients.sh', []],
  '7792acd_certificates': ['7792acd1ad66', 17, true, 'secure.sh', ['certificates']],
  'e8ad88e_hold_certificates': ['e8ad88e97fcb', 70, true, 'hold.sh', ['certificates']],
  'e8ad88e_leader_first': ['e8ad88e97fcb', 10, true, 'rolling.sh', ['leader']],
  '48722f6_commits': ['48722f681788', 70, true, 'commits.sh', []],
  '48722f6_certificates': ['48722f681788', 17, true, 'secure.sh', ['certificates']],
  '48722f6_leader_first': ['48722f681788', 10, true, 'rolling.sh', ['leader']],
  '9543c37_tokens': ['9543c37f7139', 70, true, 'tokens.sh', []],
  '9543c37_certificates': ['9543c37f7139', 17, true, 'secure.sh', ['certificates']],
  '9543c37_leader_first': ['9543c37f7139', 10, true, 'rolling.sh', ['leader']],
  'e7adfa0_certificates': ['e7adfa01f569', 17, true, 'secure.sh', ['certificates']],
  'e7adfa0_leader_first': ['e7adfa01f569', 70, true, 'rolling.sh', ['leader']],
  'e7adfa0_kept': ['e7adfa01f569', 10, true, 'kept.sh', []],
  '3b3b8ba_certificates': ['3b3b8ba8c194', 17, true, 'secure.sh', ['certificates']],
  '3b3b8ba_leader_first': ['3b3b8ba8c194', 70, true, 'rolling.sh', ['leader']],
  '3b3b8ba_byzantine': ['3b3b8ba8c194', 5, true, 'byzantine.sh', []],
  'abd53bb_byzantine': ['abd53bb4f37a', 5, true, 'byzantine.sh', []],
  'byzantine': ['d195fb6e975a', 5, true, 'byzantine.sh', []],
}
foreach name, row : upgrade_tests
  test('upgrade_' + name, find_program(row[3]), args: [meson.project_build_root()] + row[4],
    env: {'UPGRADE_FROM': row[0]}, depends: cluster_programs + [libconclave_shared, brancher, packer],
    suite: row[2] ? ['upgrade', 'full'] : 'upgrade', timeout: 900, priority: row[1])
endforeach
foreach how : ['abi', 'linked', 'compiled']
  test('upgrade_programs_' + how, find_program('programs.sh'), args: [meson.project_build_root(), how],
    depends: [conclave_cli, libconclave_shared], suite: ['upgrade', 'full'], timeout: 900, priority: 40)
endforeach

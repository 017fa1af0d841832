# Programs and data of the released commit work with those of this source tree. The first test builds that commit from
# the repository's history, in half a minute. Without the history, all tests are skipped.
upgrade_tests = {
  'clients': ['clients.sh'],
  'back': ['back.sh'],
  'opens': ['opens.sh'],
  'life': ['life.sh'],
  'late': ['late.sh'],
  'followers_first': ['rolling.sh', 'followers'],
  'leader_first': ['rolling.sh', 'leader'],
}
foreach name, command : upgrade_tests
  test('upgrade_' + name, find_program(command[0]),
    args: [meson.project_build_root()] + (command.length() > 1 ? [command[1]] : []),
    depends: [conclaved, conclave_cli, ledger, exclusion, witness, libconclave_shared],
    suite: 'upgrade', timeout: 300, is_parallel: false)
endforeach
foreach name : ['opens', 'followers_first', 'leader_first']
  command = upgrade_tests[name]
  test('upgrade_abd53bb_' + name, find_program(command[0]),
    args: [meson.project_build_root()] + (command.length() > 1 ? [command[1]] : []),
    env: {'UPGRADE_FROM': 'abd53bb4f37a'}, depends: [conclaved, conclave_cli, ledger, exclusion],
    suite: 'upgrade', timeout: 300, is_parallel: false)
endforeach

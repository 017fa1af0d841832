bft_group_dep = declare_dependency(sources: files('group.c'), include_directories: include_directories('.'), dependencies: bft_dep)
program = executable('unit_bft', 'test_core.c', 'test_fetch.c', 'test_proof.c', 'test_rules.c',
  dependencies: [suite_dep, bft_group_dep, security_dep, wire_dep])
foreach name : ['bft_core', 'bft_fetch', 'bft_proof', 'bft_rules']
  test(name, program, args: name, suite: 'unit', timeout: 120)
endforeach

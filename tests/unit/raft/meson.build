# Written from the contract in raft.h: they drive one core, or a few with links that can be cut.
names = ['restore', 'election', 'partition', 'append', 'flow', 'read', 'snapshot', 'broken_peer', 'transfer',
  'lease', 'backlog', 'recovery', 'notice', 'members', 'suspicion', 'defer', 'stall', 'loss']
sources = ['solo.c', 'cluster.c']
foreach name : names
  sources += 'test_raft_' + name + '.c'
endforeach
program = executable('unit_raft', sources,
  dependencies: [suite_dep, raft_dep])
foreach name : names
  test('raft_' + name, program, args: 'raft_' + name, suite: 'unit', timeout: 120)
endforeach

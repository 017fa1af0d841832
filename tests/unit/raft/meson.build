test('raft_restore', executable('test_raft_restore', 'test_raft_restore.c', dependencies: [raft_dep, cmocka]),
  suite: 'unit')
# Written from the contract in raft.h: they drive one core, or a few with links that can be cut.
raft_harness = static_library('raft_harness', 'solo.c', 'cluster.c', dependencies: [raft_dep, cmocka])
foreach name : ['election', 'partition', 'append', 'flow', 'read', 'snapshot', 'broken_peer', 'transfer', 'lease',
    'backlog', 'recovery', 'notice', 'members']
  test('raft_' + name,
    executable('test_raft_' + name, 'test_raft_' + name + '.c', link_with: raft_harness,
      dependencies: [raft_dep, cmocka]),
    suite: 'unit', timeout: 60)
endforeach

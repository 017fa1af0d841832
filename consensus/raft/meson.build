raft_lib = static_library('conclave_raft',
  'log.c', 'backlog.c', 'defer.c', 'raft.c', 'observe.c', 'timers.c', 'role.c', 'persist.c', 'replicate.c', 'read.c',
  'recovery.c', 'invariants.c', 'recv_vote.c', 'recv_vote_reply.c', 'recv_append.c',
  'recv_append_reply.c', 'recv_snapshot.c', 'leadership_transfer.c', 'members.c', 'suspicion.c', 'loss.c',
  include_directories: [inc_wire, inc_consensus], dependencies: operations_dep, c_args: server_cpu_args)
raft_dep = declare_dependency(link_with: raft_lib, dependencies: operations_dep,
  include_directories: [inc_wire, inc_consensus])

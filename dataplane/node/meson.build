# The node and its stages. The only part of DPDK that they use is rte_ring, which works without EAL.
inc_node = include_directories('.')
node_lib = static_library('conclave_node',
  'watch_index.c', 'peers.c', 'readmission.c', 'member_changes.c', 'space.c', 'relay.c', 'probes.c', 'gate.c', 'callers.c', 'backup.c', 'scrub.c',
  'node.c', 'node_memory.c', 'rings.c', 'stage_port.c', 'stage_wal.c',
  'stage_consensus.c', 'apply.c', 'audit.c', 'limits_text.c', 'consensus_counters.c', 'mend.c', 'remnants.c', 'open.c', 'persist.c',
  'propose.c', 'reads.c', 'receive.c', 'roll_call.c', 'seek.c', 'send.c', 'status.c', 'pace.c',
  'snapshot.c', 'snapshot_take.c', 'snapshot_send.c', 'snapshot_receive.c', 'snapshot_restore.c', 'chunk_window.c',
  'trace.c', 'upkeep.c', 'wake.c', 'watch.c', 'watch_past.c', 'watch_table.c', 'witness.c',
  include_directories: inc_port,
  dependencies: [raft_dep, machine_dep, storage_dep, security_dep, wire_dep, dpdk_dep])
node_dep = declare_dependency(link_with: [node_lib, conclave_port], include_directories: [inc_port, inc_node],
  dependencies: [names_dep, raft_dep, machine_dep, storage_dep, security_dep, wire_dep, dpdk_dep])

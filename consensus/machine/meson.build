# xxhash is used as headers only: nothing is linked.
machine_hash = dependency('libxxhash').partial_dependency(compile_args: true, includes: true)
machine_lib = static_library('conclave_machine',
  'machine.c', 'memory.c', 'level.c', 'principal.c', 'access.c', 'session.c', 'lease.c', 'claim.c', 'lock.c',
  'together.c', 'acquire.c', 'release.c', 'key.c', 'decide.c', 'txn.c', 'text.c',
  'query.c', 'read_key.c', 'snapshot.c', 'snapshot_plan.c', 'restore.c', 'restore_check.c',
  'restore_key.c', 'block.c', 'digest.c', 'journal.c', 'room.c', 'rebuild.c', 'warm.c',
  'state.c', 'limits.c', 'read_lease.c', 'growth.c', 'footprint.c',
  dependencies: [containers_dep, operations_dep, machine_hash])
machine_dep = declare_dependency(link_with: machine_lib, dependencies: [containers_dep, operations_dep])

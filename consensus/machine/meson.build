# xxhash is used as headers only: nothing is linked.
machine_hash = dependency('libxxhash').partial_dependency(compile_args: true, includes: true)
machine_lib = static_library('conclave_machine',
  'state/state.c', 'state/limits.c', 'state/memory.c', 'state/text.c', 'state/journal.c',
  'access/access.c', 'access/shared.c', 'access/principal.c', 'access/revocation.c', 'access/read_access.c',
  'access/grantor.c',
  'locks/lock.c', 'locks/claim.c', 'locks/acquire.c', 'locks/release.c', 'locks/together.c',
  'locks/read_lock.c', 'locks/waits.c', 'locks/recall.c', 'locks/convert.c', 'locks/fast_path.c',
  'locks/cache.c', 'locks/invariants.c', 'locks/listing.c', 'locks/token.c',
  'keys/key.c', 'keys/decide.c', 'keys/read_key.c', 'keys/form.c', 'keys/expiry.c', 'keys/upload.c',
  'keys/reserve.c', 'keys/retired.c', 'keys/wrap.c', 'keys/cached.c',
  'sessions/session.c', 'sessions/lease.c', 'sessions/outage.c', 'sessions/read_lease.c',
  'snapshot/snapshot.c', 'snapshot/snapshot_plan.c', 'snapshot/block.c', 'snapshot/footprint.c',
  'snapshot/restore.c', 'snapshot/restore_check.c', 'snapshot/restore_key.c', 'snapshot/restore_upload.c',
  'snapshot/room.c', 'snapshot/units.c',
  'apply/machine.c', 'apply/level.c', 'apply/growth.c', 'apply/txn.c', 'apply/rebuild.c', 'apply/move.c',
  'apply/condition.c', 'apply/commit.c', 'apply/action.c', 'apply/outcome.c', 'apply/digest.c', 'apply/warm.c',
  'apply/weight.c', 'apply/list.c', 'apply/list_copy.c', 'apply/list_room.c',
  dependencies: [containers_dep, operations_dep, machine_hash], c_args: server_cpu_args)
machine_dep = declare_dependency(link_with: machine_lib, dependencies: [containers_dep, operations_dep])

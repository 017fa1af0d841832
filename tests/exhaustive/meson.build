# Exhaustive searches of small scopes: every crash of the store, every order of events in the Raft core.
crash = executable('crash', 'crash_scopes.c', 'crash_run.c', 'crash_check.c',
  dependencies: [fakes_dep, storage_dep])
test('crash_scopes', crash, suite: ['exhaustive', 'release'], timeout: 120, priority: 30)
orders = executable('orders', 'orders_scopes.c', 'orders_search.c', 'orders_world.c', 'orders_check.c',
  include_directories: inc_consensus,
  dependencies: [raft_dep, xxhash.partial_dependency(compile_args: true, includes: true)])
test('orders', orders, suite: ['exhaustive', 'ci'], timeout: 120, priority: 10)

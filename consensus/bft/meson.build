bft_lib = static_library('conclave_bft',
  'bft.c', 'chain.c', 'clock.c', 'commit.c', 'fetch.c', 'invariants.c', 'logs.c', 'observe.c', 'persist.c', 'propose.c',
  'recovery.c', 'send.c', 'view_change.c', 'views.c', 'votes.c',
  include_directories: [inc_wire, inc_consensus], dependencies: operations_dep, c_args: server_cpu_args)
bft_dep = declare_dependency(link_with: bft_lib, dependencies: operations_dep,
  include_directories: [inc_wire, inc_consensus])

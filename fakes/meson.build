# A disk and cables in memory, for tests and benchmarks.
fakes_lib = static_library('conclave_fakes', 'disk_memory.c', 'cables.c',
  include_directories: [inc_port, inc_storage, inc_consensus], build_by_default: false,
  c_args: '-g1') # bench/instructions.py leaves these functions out by the names of their files
fakes_dep = declare_dependency(link_with: fakes_lib, include_directories: include_directories('.'))

# Host names and socket addresses, for nodes and clients.
inc_names = include_directories('.')
conclave_names = static_library('conclave_names', 'names.c', 'lookup.c', 'gso.c', 'sender.c',
  include_directories: inc_wire, dependencies: threads)
names_dep = declare_dependency(link_with: conclave_names, dependencies: [wire_dep, threads],
  include_directories: inc_names)

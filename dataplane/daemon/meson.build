# The configuration, and the code that runs nodes on threads. These libraries do not use EAL. A program
# with a DPDK port passes its functions to them (host.h).
inc_daemon = include_directories('.')
config_lib = static_library('conclave_config',
  'config.c', 'config_keys.c', 'config_value.c', 'config_check.c', 'config_routes.c', 'secure_mark.c',
  include_directories: [inc_port, inc_node, inc_consensus, inc_storage, inc_security], dependencies: [settings_dep, names_dep])
config_dep = declare_dependency(link_with: config_lib, dependencies: [settings_dep, names_dep],
  include_directories: [inc_port, inc_node, inc_consensus, inc_storage, inc_security, inc_daemon])

# Where the process runs: its CPUs, their quota, and its memory.
numa = dependency('numa')
surroundings_dep = declare_dependency(dependencies: [config_dep, numa],
  link_with: static_library('conclave_surroundings', 'cpus.c', 'placement.c', dependencies: [config_dep, numa]))

topology_lib = static_library('conclave_topology', 'topology.c',
  include_directories: [inc_port, inc_wire], dependencies: threads)
topology_dep = declare_dependency(link_with: topology_lib, include_directories: [inc_daemon, inc_wire],
  dependencies: [threads, jemalloc_dep])

host_lib = static_library('conclave_host', 'host.c', 'host_adopt.c', 'host_beacons.c', 'host_hold.c', 'host_releases.c',
  'host_report.c', 'host_security.c', 'host_stages.c', 'host_status.c', 'addresses.c', 'audit_text.c', 'beacon_probe.c', 'groups.c',
  'groups_status.c', 'handshake_log.c', 'harden.c', 'health_text.c', 'in_use.c', 'neighbour_table.c', 'risks.c',
  'start_check.c',
  include_directories: [inc_port, inc_node, inc_consensus, inc_storage, inc_security],
  dependencies: [names_dep, settings_dep, status_dep, dependency('libseccomp'),
    dpdk_dep.partial_dependency(compile_args: true, includes: true)])
host_dep = declare_dependency(link_with: host_lib,
  dependencies: [config_dep, surroundings_dep, topology_dep, log_dep, node_dep, storage_dep, status_dep])

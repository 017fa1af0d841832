# `conclave dev`: a whole cluster in one process.
dev_lib = static_library('conclave_dev', 'dev.c', 'dev_gateway.c', 'dev_keys.c', include_directories: inc_cli_delegated,
  dependencies: [config_dep, logging_dep, topology_dep, raft_dep, machine_dep, storage_dep, status_dep, registry_format_dep])
dev_dep = declare_dependency(link_with: dev_lib, include_directories: '.', dependencies: host_dep)

# Tools for data at rest: `conclave cluster recover`, and backup files.
salvage_lib = static_library('conclave_salvage', 'salvage.c', 'salvage_state.c', 'backup_file.c', 'backup_restore.c',
  'backup_save.c', 'backup_state.c', 'backup_output.c', 'leftovers.c', 'ownership.c',
  dependencies: [machine_dep, storage_dep])
salvage_dep = declare_dependency(link_with: salvage_lib, include_directories: include_directories('.'),
  dependencies: [machine_dep, storage_dep])

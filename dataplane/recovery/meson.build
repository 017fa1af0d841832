# Tools for data at rest: `conclave cluster recover`, and backup files. `conclave` itself only saves backups.
recovery_includes = [inc_wire, inc_backup, include_directories('.')]
backup_sources = files('backup_file.c', 'backup_output.c', 'backup_parts.c', 'backup_save.c')
if server
  recovery_lib = static_library('conclave_recovery', backup_sources, 'recovery.c', 'recovery_state.c', 'backup_restore.c',
    'backup_state.c', 'first_number.c', 'old_gateways.c', 'ownership.c',
    include_directories: recovery_includes, dependencies: [machine_dep, storage_dep, registry_format_dep])
  recovery_dep = declare_dependency(link_with: recovery_lib, include_directories: recovery_includes,
    dependencies: [machine_dep, storage_dep, registry_format_dep])
endif
# For `conclave`, which has no state machine.
backup_plain_dep = declare_dependency(sources: [backup_sources, files('backup_plain.c'), backup_crc_plain_source],
  include_directories: recovery_includes)

# The format of backup files.
inc_backup = include_directories('.')
backup_crc_plain_source = files('backup_crc_plain.c')

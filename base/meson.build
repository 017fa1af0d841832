# Only the server's layers log.
logging_dep = declare_dependency(link_with: static_library('conclave_logging', 'logging.c'),
  include_directories: include_directories('.'))
processor_check_source = files('processor.c')
subdir('settings')

# Only the server's layers log. Everything else in base/ is in headers.
logging_dep = declare_dependency(link_with: static_library('conclave_logging', 'logging.c'),
  include_directories: include_directories('.'))

# Only the server's layers log.
logging_dep = declare_dependency(link_with: static_library('conclave_logging', 'logging.c'),
  include_directories: include_directories('.'))
log_lib = static_library('conclave_log', 'log_output.c', dependencies: [logging_dep, threads])
log_dep = declare_dependency(link_with: log_lib, dependencies: [logging_dep, threads])

processor_check_source = files('processor.c')

# The allocator of the process. Sanitizers bring their own. With LTO, the linker sees no call of malloc() in time, and
# would drop the library as not needed.
jemalloc_dep = dependency('', required: false)
if get_option('b_sanitize') == 'none'
  jemalloc_dep = declare_dependency(dependencies: dependency('jemalloc'),
    link_args: get_option('b_lto') ? ['-Wl,--push-state,--no-as-needed,-ljemalloc,--pop-state'] : [])
endif

subdir('settings')

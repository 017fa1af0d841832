# Configuration files, for nodes and gateways.
inih = dependency('inih')
settings_dep = declare_dependency(include_directories: include_directories('.'), dependencies: inih,
  link_with: static_library('conclave_settings', 'file.c', 'text.c', 'value.c',
    include_directories: inc_wire, dependencies: inih))

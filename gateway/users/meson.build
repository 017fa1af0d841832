gateway_users_dep = declare_dependency(dependencies: gateway_cluster_dep,
  link_with: static_library('gateway_users', 'password.c', 'trials.c', 'users.c',
    include_directories: [inc_security, inc_library, inc_names],
    dependencies: [gateway_cluster_dep, openssl.partial_dependency(compile_args: true, includes: true)]))

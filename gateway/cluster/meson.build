# It needs the engines of its handles, which libconclave.a hides.
gateway_cluster_dep = declare_dependency(dependencies: [gateway_core_dep, libevent, threads, openssl_linked],
  link_with: [conclave_whole, static_library('gateway_cluster', 'cluster.c', 'credentials.c', 'handles.c', 'mirror_file.c',
    include_directories: [inc_security, inc_library, inc_names],
    dependencies: [gateway_core_dep, libevent])])

etcd_messages = custom_target('etcd_messages', input: ['etcd.proto', 'auth.proto'],
  output: ['etcd.pb-c.c', 'etcd.pb-c.h', 'auth.pb-c.c', 'auth.pb-c.h'],
  command: [protoc_c, '--proto_path=@CURRENT_SOURCE_DIR@', '--c_out=@OUTDIR@', '@INPUT@'])
etcd_messages_dep = declare_dependency(sources: [etcd_messages[1], etcd_messages[3]], dependencies: protobuf_c,
  compile_args: '-Wno-cast-qual', # for the generated initializers
  link_with: static_library('etcd_messages', etcd_messages, dependencies: protobuf_c, c_args: '-w'))
# What needs no calls and no event loop. The simulator runs it too.
gateway_txn_dep = declare_dependency(dependencies: [gateway_core_dep, etcd_messages_dep],
  link_with: static_library('gateway_txn', 'check.c', 'counts.c', 'errors.c', 'header.c', 'lease.c', 'renewals.c', 'txn.c', 'view.c',
    'planner.c', 'reading.c',
    dependencies: [gateway_core_dep, etcd_messages_dep]))
gateway_etcd_dep = declare_dependency(dependencies: [gateway_users_dep, gateway_register_dep, gateway_txn_dep],
  link_with: static_library('gateway_etcd',
    'compact.c', 'delete.c', 'election.c', 'etcd.c', 'keepalive.c', 'kv.c', 'long_call.c', 'lease_calls.c', 'lock.c',
    'maintenance.c', 'members.c', 'pages.c', 'range_stream.c', 'small_txn.c', 'watch.c',
    'login.c',
    'auth.c', 'auth_rules.c', 'auth_task.c',
    'snapshot.c', 'snapshot_copy.c', backup_crc_plain_source,
    include_directories: inc_backup,
    dependencies: [gateway_cluster_dep, gateway_register_dep, gateway_txn_dep, gateway_libraries['zlib']]))

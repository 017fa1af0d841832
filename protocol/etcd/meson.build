# The messages of etcd's API, for the gateway, conclave import and conclave-bench.
protobuf_c = dependency('libprotobuf-c', required: false, include_type: 'system')
protoc_c = find_program('protoc-c', required: false, native: true)
if protobuf_c.found() and protoc_c.found()
  etcd_messages = custom_target('etcd_messages', input: ['etcd.proto', 'auth.proto'],
    output: ['etcd.pb-c.c', 'etcd.pb-c.h', 'auth.pb-c.c', 'auth.pb-c.h'],
    command: [protoc_c, '--proto_path=@CURRENT_SOURCE_DIR@', '--c_out=@OUTDIR@', '@INPUT@'])
  etcd_messages_dep = declare_dependency(sources: [etcd_messages[1], etcd_messages[3]], dependencies: protobuf_c,
    compile_args: '-Wno-cast-qual', # for the generated initializers
    link_with: static_library('etcd_messages', etcd_messages, dependencies: protobuf_c, c_args: '-w'))
endif

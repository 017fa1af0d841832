# The table of operations: pure, so the consensus core uses it too.
conclave_operations = static_library('conclave_operations', 'operations.c', 'txn.c', 'members.c')
operations_dep = declare_dependency(link_with: conclave_operations, include_directories: inc_wire)

# The codec of frames. It needs ISA-L (CRC32C) only, so the client links it too.
isal_dep = dependency('libisal')
conclave_wire = static_library('conclave_wire', 'wire.c', 'group.c', 'address.c', 'path.c', dependencies: [isal_dep, operations_dep])
wire_dep = declare_dependency(link_with: conclave_wire, dependencies: [isal_dep, operations_dep])

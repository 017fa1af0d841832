#!/usr/bin/env bash
# On qemu64, the default processor of many virtual machines, the library and `conclave` work, and the programs with
# DPDK say what they need. On Nehalem, which has that, they work.
. tests/systems/lib.sh

build_server
need qemu-user
for program in build/client/conclave-tools build/dataplane/conclaved; do
    status=0
    said=$(qemu-x86_64 -cpu qemu64 $program --version 2>&1) || status=$?
    [[ $status == 1 && $said == *"lacks SSE4.2"* ]] || die "$program ended with status $status: $said"
    qemu-x86_64 -cpu Nehalem $program --version
done
qemu-x86_64 -cpu qemu64 build/client/conclave --version

cc -Iinclude -o build/example examples/first_lock.c build/client/libconclave.a
for kind in open secure; do
    (
        start_node $kind
        prints_token qemu-x86_64 -cpu qemu64 build/example
        # Here `conclave` must not run conclave-tools. The emulator would run that on the real processor.
        qemu-x86_64 -cpu qemu64 -strace build/client/conclave snapshot save "build/$kind.backup" 2> build/old_cpu.calls
        ! grep execve build/old_cpu.calls || die "snapshot save has run another program"
    )
done
say "passed"

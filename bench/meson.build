# The benchmarks that scripts/bench runs: disk and network alone (floor), workloads beside those of conclave-bench, and
# micro benchmarks. conclave-bench itself is in tools/load, and is only linked here.
conclave_bench = executable('conclave-bench', load_program, processor_check_source, link_with: load_lib,
  dependencies: load_deps, c_args: '-DCONCLAVE_VERSION_TEXT="' + meson.project_version() + '"', install: true)
# Scripts know it by this name.
load = custom_target(input: conclave_bench, output: 'load', command: ['ln', '-f', '@INPUT@', '@OUTPUT@'],
  build_by_default: true)
workload_deps = [client_dep, declare_dependency(include_directories: inc_wire)]
processes = executable('processes', 'workloads/processes.c', dependencies: workload_deps) # a test runs it too

if not get_option('bench')
  subdir_done()
endif

pingpong = executable('pingpong', 'floor/pingpong.c', dependencies: [latency_dep, port_udp_dep, port_dpdk_dep])
floor_disk = executable('floor_disk', 'floor/floor_disk.c', dependencies: [latency_dep, wire_dep, threads])
executable('floor_tail', 'floor/floor_tail.c', dependencies: [latency_dep, wire_dep, threads])

pairs = executable('pairs', 'workloads/pairs.c', 'workloads/locker.c', link_with: load_lib, dependencies: load_deps)
executable('failover', 'workloads/failover.c', 'workloads/locker.c', link_with: load_lib, dependencies: load_deps)
foreach name : ['crowd', 'kept', 'large', 'snapshot']
  executable(name, 'workloads' / name + '.c', dependencies: workload_deps)
endforeach
executable('language_c', 'languages/c/main.c', dependencies: workload_deps)
if hiredis.found()
  executable('language_redis', 'languages/c/redis.c', dependencies: [workload_deps, hiredis])
endif
standby = executable('standby', 'workloads/standby.c', link_with: load_lib, dependencies: load_deps)
growth_client = executable('growth_client', 'workloads/growth.c', link_with: load_lib, dependencies: load_deps)
foreach name : 'etcd' in load_drivers ? ['conclave', 'etcd'] : ['conclave']
  executable('watch_' + name, 'workloads/watch.c', c_args: '-DDRIVER=driver_' + name, link_with: load_lib,
    dependencies: load_deps)
endforeach

hops = executable('hops', 'micro/hops.c', 'micro/trio.c',
  include_directories: [inc_engine, inc_library], dependencies: [fakes_dep, node_dep, client_dep])

# Google Benchmark needs C++. Only harness.cc is written in it. Debian 12's meson has no cpp_std for C++23.
add_languages('cpp', native: false)
bench_worlds = files('micro/bench_wire.c', 'micro/bench_raft.c', 'micro/burst.c', 'micro/bench_lock.c', 'micro/bench_key.c',
  'micro/bench_commit.c', 'micro/bench_wal.c', 'micro/bench_client.c', 'micro/bench_node.c', 'micro/trio.c',
  'micro/bench_ring.c')
micro = executable('micro', 'micro/harness.cc', bench_worlds,
  cpp_args: ['-std=gnu++2b', '-Wshadow', '-fno-exceptions', profile_args],
  include_directories: inc_library, dependencies: [fakes_dep, node_dep, engine_dep, client_dep, dependency('benchmark')])

# Counts the instructions of the same benchmarks. Not with sanitizers, which do not run under valgrind, and
# not with coverage, which adds instructions. With link-time optimization, the linker would find two checksums.
if get_option('b_sanitize') == 'none' and not get_option('b_coverage') and not get_option('b_lto')
  if find_program('valgrind', required: false).found() and cc.has_header('valgrind/callgrind.h')
    # Without these arguments, the compiler would replace the loop in this memcpy() by a call of memcpy().
    memory_lib = static_library('instructions_memory', 'micro/instructions_memory.c',
      c_args: ['-fno-builtin', '-fno-tree-loop-distribute-patterns'])
    instructions = executable('instructions', 'micro/instructions.c', bench_worlds,
      # -g1 gives the names of the source files, by which instructions.py leaves out the benchmarks' own functions.
      c_args: ['-g1', '-DBUILD="@0@ @1@, -O@2@"'.format(cc.get_id(), cc.version(), get_option('optimization'))],
      include_directories: inc_library, dependencies: [fakes_dep, node_dep, engine_dep, threads, openssl_linked],
      # libconclave.a would hide a checksum of its own.
      link_with: [memory_lib, conclave_whole])
    test('instructions', find_program('instructions.py'), args: instructions,
      suite: ['instructions', 'ci'], timeout: 120)
  else
    test('instructions', find_program('sh'), args: ['-c', 'echo "SKIPPED: valgrind is not installed"; exit 77'],
      suite: ['instructions', 'ci'])
  endif
endif

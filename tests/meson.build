# What scripts/test reads from each test (docs/internals/verification.md):
#   suite        its kind, and its tier: `ci`, `release`, or neither for the default run
#   depends      the programs that it needs beside its arguments. Only these are built for it
#   priority     about its number of seconds, so that long tests start first
#   is_parallel  false if it compiles, or needs the machine for itself

# For tests that fill a name or a secret with a string, and leave no room for a NUL.
unterminated_strings = cc.get_supported_arguments('-Wno-unterminated-string-initialization')
# Optimizing the unit tests themselves takes longer than running them.
cmocka = declare_dependency(dependencies: dependency('cmocka'),
  compile_args: ['-O0', '-U_FORTIFY_SOURCE', unterminated_strings])
# Meson lets malloc() fill all memory. That makes the simulator take 40 % longer, and thousands of
# handles take minutes to open.
unfilled = {'MALLOC_PERTURB_': '0'}
python_test = find_program('harness/run.sh')
subdir('harness')
subdir('model')
subdir('adversary')
subdir('unit')
subdir('bench')
subdir('cli')
subdir('capacity')
subdir('sim')
subdir('exhaustive')
subdir('porcupine')
subdir('tune')
subdir('cluster')
test('harness_shell', find_program('harness/self_test.sh'), args: meson.project_build_root(),
  depends: [conclaved, conclave_cli], suite: 'cluster', timeout: cluster_timeout, priority: 2)
if gateway
  subdir('gateway')
endif
subdir('fuzz')
subdir('monitor')
subdir('dissector')
subdir('formats')
subdir('upgrade')
subdir('client')
subdir('manual')
subdir('scripts')
subdir('newest')
subdir('python')
subdir('bindings')

# Each layer is a static library that sees only the headers of the layers below it. So an include or a call in the
# wrong direction does not compile:
#   dataplane -> storage -> consensus -> wire; dataplane -> security -> wire
#   dataplane -> monitor -> wire; client -> monitor, security, wire, include; client/dpdk -> port
#   cli -> client, dataplane; gateway -> client
# No build file of the product names a path outside its folder. It uses the variables of other folders instead.
project('conclave', 'c',
  # conclave.h repeats this number: see docs/versions.md. Scripts read the next line.
  version: '0.8.0',
  meson_version: '>= 1.0.0',
  default_options: [
    'c_std=gnu2x', # C23. Debian's meson knows this name, and an old compiler gets as far as the check below
    'buildtype=debugoptimized',
    'warning_level=2', # scripts/test makes warnings errors
    'b_pie=true', 'b_ndebug=false',
    'default_library=static',
  ])

cc = meson.get_compiler('c')
compiler_check = import('fs').read('base/compiler_check.h')
if not cc.compiles(compiler_check, name: 'base/compiler_check.h')
  error(compiler_check.split('#error "')[1].split('"')[0], 'Then use a new build directory. This one has',
    cc.get_id(), cc.version() + '.')
endif
add_project_arguments(
  '-Wshadow', '-Wstrict-prototypes', '-Wmissing-prototypes', '-Wvla', '-Wpointer-arith',
  '-Wcast-qual', '-Wwrite-strings', '-Wundef', '-Wno-unused-parameter',
  '-Wno-missing-field-initializers', # gcc and clang disagree on when to warn; missing fields are 0
  '-fstack-protector-strong', '-fno-common', '-fno-strict-aliasing', '-fno-omit-frame-pointer',
  '-fno-semantic-interposition', language: 'c')
# -fno-strict-aliasing: frames are read in place, through structs whose layout is asserted.
# -fno-semantic-interposition: allows inlining of functions that other files can call too.
if get_option('b_sanitize') == 'none' and get_option('optimization') != '0'
  add_project_arguments('-U_FORTIFY_SOURCE', '-D_FORTIFY_SOURCE=2', language: 'c')
endif
add_project_arguments('-D_GNU_SOURCE', language: 'c')
add_project_link_arguments('-Wl,-z,relro,-z,now,-z,noexecstack', language: 'c')
if get_option('b_lto') and cc.get_id() == 'gcc'
  # Across files, gcc warns whenever the limit of a strnlen() is longer than the caller's array.
  add_project_arguments('-Wno-stringop-overread', language: 'c')
  add_project_link_arguments('-Wno-stringop-overread', language: 'c')
endif
profile_args = []
if get_option('b_pgo') == 'use' and cc.get_id() == 'gcc'
  # The profile of scripts/optimize lacks DPDK, the Byzantine mode and the gateway. They must not be optimized for size.
  profile_args = ['-fprofile-partial-training', '-Wno-missing-profile', '-Wno-coverage-mismatch']
  add_project_arguments(profile_args, language: 'c')
  add_project_link_arguments(profile_args, language: 'c')
endif
if host_machine.cpu_family() == 'x86_64' and cc.get_id() == 'gcc'
  # If gcc knows that a name or a value is short, it copies it with `rep movs`, which is slow to start.
  add_project_arguments('-mstringop-strategy=libcall', language: 'c')
endif
# libconclave runs on every processor of its family. The server needs what DPDK needs; base/processor.c checks that.
server_cpu_args = host_machine.cpu_family() == 'x86_64' ? ['-march=corei7'] : []

if meson.is_subproject()
  # The other project's choices must not break this code, and neither must the warnings of its compiler.
  add_project_arguments('-std=gnu2x', '-fno-lto', '-Wno-error', language: 'c')
endif

if get_option('fuzz')
  # The libraries need coverage for libFuzzer. The programs in tests/fuzz contain its main().
  add_project_arguments('-fsanitize=fuzzer-no-link',
    '-fsanitize-coverage-ignorelist=' + meson.current_source_dir() / 'tests/fuzz/uncovered.txt', language: 'c')
  add_project_link_arguments('-fsanitize=fuzzer-no-link', language: 'c')
endif

inc_public = include_directories('include') # the public API
inc_wire = include_directories('base', 'protocol/wire') # shared by clients and nodes; the lowest layers
inc_engine = include_directories('client/engine')
inc_library = include_directories('client/library')
inc_cli_base = include_directories('cli/base')
inc_cli_delegated = include_directories('cli/delegated')
inc_cli_tools = include_directories('tools/tune', 'tools/qualify') # linked into conclave-tools
threads = dependency('threads')

# libconclave needs only libc. Tests, examples and benchmarks need the server.
wanted = get_option('server').disable_auto_if(meson.is_subproject())
server = wanted.allowed()
least_versions = {'libdpdk': '>= 22.11', 'liburing': '>= 2.3', 'openssl': '>= 3'}
foreach name : ['libdpdk', 'liburing', 'libisal', 'libxxhash', 'inih', 'jemalloc', 'libsystemd', 'jansson', 'libedit',
    'openssl', 'libseccomp', 'numa', 'libxdp', 'libbpf', 'libmicrohttpd']
  if server and not dependency(name, version: least_versions.get(name, []), required: wanted).found()
    server = false
    warning(name + ' is missing or too old, so only the client is built. For the server, run ./scripts/setup first.')
  endif
endforeach

get_option('gateway').require(server, error_message: 'conclave-gateway needs the libraries of the server')

subdir('include')
subdir('protocol/wire')
subdir('protocol/names')
subdir('protocol/registry')
subdir('protocol/backup')
if not meson.is_subproject() and not get_option('python')
  # It also decodes what the layers above protocol/ put into frames.
  dissector_headers = files('protocol/wire/conclave_wire.h', 'protocol/wire/conclave_ops.h', 'protocol/wire/byzantine.h',
    'protocol/wire/commit.h', 'protocol/wire/feed.h', 'protocol/wire/node_report.h', 'protocol/wire/operations.def',
    'security/sealed.h', 'consensus/raft/raft.h')
  dissector_includes = [inc_wire, include_directories('security', 'consensus/raft')]
  subdir('tools/dissector')
  subdir('protocol/dissector')
endif
subdir('security')
subdir('monitor')
if server
  subdir('base')
  subdir('tools/remote')
  subdir('protocol/etcd')
  subdir('consensus')
  subdir('storage')
  subdir('dataplane')
endif
subdir('dataplane/recovery')
if server
  subdir('tools/tune')
  subdir('tools/qualify')
endif
subdir('cli') # before client/, which links the program
subdir('client')
if is_variable('conclave_cli')
  install_data('scripts/completion.bash', rename: 'conclave',
    install_dir: get_option('datadir') / 'bash-completion/completions')
endif
subdir('bindings/cpp')
subdir('bindings/python')
subdir('python')
gateway = false
if server
  subdir('gateway')
  subdir('fakes')
endif
if gateway
  subdir('tools/import')
  subdir('gateway/import')
endif
if server
  subdir('tools/load')
  subdir('bench')
endif
if server and get_option('tests')
  subdir('tests')
  subdir('examples')
endif

if not meson.is_subproject()
  # With the same layout as here, so that the links between them work.
  doc_dir = get_option('datadir') / 'doc' / 'conclave'
  install_data('README.md', 'CHANGELOG.md', 'CONTRIBUTING.md', 'SECURITY.md', install_dir: doc_dir)
  foreach folder : ['docs', 'examples', 'include']
    install_subdir(folder, install_dir: doc_dir, exclude_files: ['meson.build', 'lost.txt'])
  endforeach
  foreach folder, names : {'packaging/systemd': ['conclave.service'],
      'monitor': ['prometheus/alerts.yml', 'grafana/dashboard.json'],
      'protocol/wire': ['commit.h', 'conclave_ops.h', 'feature_levels.h', 'local_backup.h', 'node_counters.def',
        'operations.def', 'operations.h'],
      'bindings': ['cpp/include/conclave.hpp', 'go/doc.go', 'java/src/main/java/conclave/package-info.java',
        'python/conclave/__init__.py', 'python/conclave/aio.py', 'python/conclave/txn.py', 'rust/src/lib.rs'],
      'tests': ['bindings/README.md', 'mutants/README.md', 'sim/README.md', 'systems/README.md', 'vm/README.md'],
      'tests/gateway': ['clients/README.md', 'clients/differential/tolerated.go', 'clients/expected_failures.txt',
        'consul/differential_tolerated.py', 'redis_compare/README.md', 'redis_compare/tolerated.py', 'trial/README.md',
        'zookeeper/differential_tolerated.py']}
    foreach name : names
      install_data(folder / name, install_dir: doc_dir / folder, rename: name, install_mode: 'rw-r--r--')
    endforeach
  endforeach
  subdir('packaging')
  if server and get_option('tests')
    subdir('tests/packaging')
  endif
endif

# The conformance test, and each language's own tests (tests/bindings/README.md). A test builds what it needs, and
# is skipped if the compiler is missing.
test('conformance_assertions', python_test, args: [meson.project_build_root(), files('test_assertions.py')], suite: ['conformance', 'ci'])
test('conformance_rust_skips', find_program('rust/skips.sh'), suite: ['conformance', 'ci'])
test('bindings_compilers', find_program('compilers.sh'), suite: ['conformance', 'ci'], timeout: 180, priority: 20)

conformance = find_program('run.py')
conformance_needs = [conclaved, conclave_cli, python_native, libconclave_shared, libconclave_static, libconclave_dpdk]
conformance_all = {'depends': conformance_needs, 'is_parallel': false}
conformance_short = conformance_all + {'suite': ['conformance', 'ci'], 'timeout': 300, 'priority': 20}
conformance_full = conformance_all + {'suite': ['conformance', 'release'], 'timeout': 900, 'priority': 90}
conformance_bash = find_program('bash', native: true)

# The languages share their clusters here, because starting nodes takes more CPU time than the short cases.
test('conformance_short', conformance, args: meson.project_build_root(), kwargs: conformance_short + {'priority': 100})
test('conformance_released', find_program('released.sh'), args: meson.project_build_root(),
  kwargs: conformance_short + {'timeout': 600})
foreach language, variants : {'python': [''], 'cpp': ['', 'asan'], 'rust': ['', 'asan'], 'go': ['', 'race'],
    'java': ['']}
  name = 'conformance_' + language
  own = [meson.current_source_dir() / language / 'own.sh', meson.project_build_root()]
  if language != 'python' # it has the suites `python` and `install`
    test(name + '_own', conformance_bash, args: own, kwargs: conformance_short)
    test(name + '_install', find_program('installed.sh'), args: [meson.project_build_root(), language],
      kwargs: conformance_full)
  endif
  foreach variant : variants
    suffix = variant == '' ? '_full' : '_' + variant
    test(name + suffix, conformance, kwargs: conformance_full,
      args: [meson.project_build_root(), variant == '' ? language : language + ':' + variant, '--full'])
    if language != 'python'
      test(name + '_own' + suffix, conformance_bash, args: own + (variant == '' ? [] : [variant]), env: {'FULL': '1'},
        kwargs: conformance_full)
    endif
  endforeach
endforeach
test('conformance_cli_full', conformance, kwargs: conformance_full, args: [meson.project_build_root(), 'cli', '--full'])
test('conformance_together', conformance, kwargs: conformance_full,
  args: [meson.project_build_root(), '--full', '--only', 'contention_while_leaders_die'])

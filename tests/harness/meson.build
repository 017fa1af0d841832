test('harness', python_test, args: [meson.project_build_root(), files('test_harness.py')],
  depends: [conclaved, conclave_cli], suite: 'cluster', timeout: 120)

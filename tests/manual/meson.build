# The manual against the programs, and the rules for its form.
test('manual_promises', find_program('test_promises.py'), args: meson.project_build_root(),
  env: {'PYTHONDONTWRITEBYTECODE': '1'}, suite: ['manual', 'ci'])
test('manual_rules', find_program('test_pages.py'), env: {'PYTHONDONTWRITEBYTECODE': '1'}, suite: ['manual', 'ci'])
test('manual_byzantine_rules', find_program('test_byzantine_rules.py'), suite: ['manual', 'ci'])
test('manual_wire', python_test, args: [meson.project_build_root(), files('test_wire.py')],
  depends: [conclave_cli, conclaved], suite: ['manual', 'ci'], timeout: 300)
if gateway
  test('manual_names', find_program('../harness/own_network.sh'), args: [files('names.py'), conclave_cli],
    depends: conclave_gateway, suite: ['manual', 'ci'], timeout: 180)
  test('manual_site', python_test, args: [meson.project_build_root(), files('test_site.py')],
    depends: [conclave_cli, conclave_gateway, python_native], suite: ['manual', 'ci'], timeout: 300)
  print_settings = executable('print_settings', 'print_settings.c', dependencies: [config_dep, gateway_configuration_dep])
  test('manual_reference', find_program('../harness/own_network.sh'),
    args: [files('../../scripts/reference'), '--check', meson.project_build_root()],
    depends: [print_settings, conclave_cli, conclaved, conclave_gateway, conclave_bench], suite: ['manual', 'ci'], timeout: 180)
endif

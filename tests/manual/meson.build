# The manual against the programs, and the rules for its form.
test('manual_names', find_program('names.py'), args: conclave_cli, suite: 'transcript', timeout: 120)
test('manual_rules', find_program('test_pages.py'), env: {'PYTHONDONTWRITEBYTECODE': '1'}, suite: 'unit')
test('manual_byzantine_rules', find_program('test_byzantine_rules.py'), suite: 'unit')
test('manual_languages_block', find_program('test_languages_block.py'), suite: 'unit')
test('manual_wire', find_program('../own_network.sh'), args: [files('test_wire.py'), conclave_cli, conclaved],
  env: {'PYTHONDONTWRITEBYTECODE': '1'}, suite: 'cluster', timeout: 300)
if gateway
  print_settings = executable('print_settings', 'print_settings.c', dependencies: [config_dep, gateway_configuration_dep])
  test('manual_reference', find_program('../own_network.sh'),
    args: [files('../../scripts/reference'), '--check', meson.project_build_root()],
    depends: [print_settings, conclave_cli, conclaved, conclave_gateway, conclave_bench], suite: 'transcript', timeout: 180)
endif

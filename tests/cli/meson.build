# Each transcript is a test; those that need a cluster start their own on free ports.
transcript_runner = find_program('run.py')
foreach name : ['usage', 'help', 'unreachable', 'lock', 'queue', 'lost', 'lease', 'status',
    'contradictions', 'terminal', 'dev', 'shell', 'shared', 'force', 'elect', 'keys', 'txn', 'watch', 'groups', 'trace', 'recover',
    'guard', 'container', 'holders', 'backup', 'taken', 'leftovers', 'unkillable', 'import', 'large',
    'key_files', 'programs']
  test('transcript_' + name, transcript_runner, args: [conclave_cli, files(name + '.txt')],
    suite: ['transcript'] + (name in ['lock', 'elect', 'keys', 'txn', 'watch', 'programs'] ? [] : ['ci']), timeout: 180, priority: 5)
endforeach
test('transcript_upgrade', transcript_runner, args: [conclave_cli, files('upgrade.txt')],
  suite: ['transcript', 'ci'], timeout: 180, priority: 5)
sign_proof = executable('sign_proof', 'sign_proof.c', dependencies: [security_dep, wire_dep])
test('transcript_proof', transcript_runner, args: [conclave_cli, files('proof.txt')],
  env: {'SIGN_PROOF': sign_proof.full_path()}, depends: sign_proof, suite: ['transcript', 'ci'], timeout: 180)
test('cli_results', python_test, args: [meson.project_build_root(), files('test_results.py')],
  depends: [conclaved, conclave_cli], suite: ['cluster', 'ci'], timeout: 300, priority: 12)
test('cli_defaults', python_test, args: [meson.project_build_root(), files('test_defaults.py')],
  depends: [conclaved, conclave_cli], suite: ['cluster', 'ci'], timeout: 300, priority: 8)
test('cli_prefixes', python_test, args: [meson.project_build_root(), files('test_prefixes.py')],
  depends: [conclaved, conclave_cli], suite: ['cluster', 'ci'], timeout: 300, priority: 8)
# It measures time.
test('transcript_in_time', transcript_runner, args: [conclave_cli, files('in_time.txt')],
  suite: ['transcript', 'release'], timeout: 180, priority: 5)
# Runs the examples of the manual.
foreach name, page : {'readme': 'README', 'tutorial': 'docs/tutorial', 'manual': 'docs/guides/command-line',
    'jobs_guide': 'docs/guides/jobs', 'keys_guide': 'docs/guides/keys', 'keys_reference': 'docs/reference/keys',
    'etcd_guide': 'docs/guides/from-etcd', 'redis_guide': 'docs/guides/from-redis'}
  test('transcript_' + name, transcript_runner, args: [conclave_cli, files('../..' / page + '.md')],
    depends: gateway and name in ['etcd_guide', 'redis_guide'] ? [conclave_gateway] : [],
    suite: ['transcript'] + (name in ['readme', 'tutorial'] ? [] : ['ci']), timeout: 180, priority: 5)
endforeach
# The daemon by itself.
test('transcript_conclaved', transcript_runner, args: [conclaved, files('conclaved.txt')],
  depends: conclave_cli, suite: ['transcript', 'ci'], timeout: 180, priority: 5)
# Host names with several addresses.
test('transcript_dual_stack', find_program('dual_stack.sh'), args: [conclave_cli, conclaved],
  suite: ['transcript', 'ci'], timeout: 180, priority: 5)

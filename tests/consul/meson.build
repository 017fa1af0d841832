# Consul's API, with a client that shows replies as they are. tests/clients has real ones.
consul_environment = redis_environment + {
  'PYTHONPATH': meson.current_source_dir() + ':' + meson.current_source_dir() / '../gateway'}
foreach name : ['keys', 'sessions', 'queries', 'requests']
  test('consul_' + name, find_program('../own_network.sh'),
    args: [serve_python.full_path(), '-m', 'unittest', 'test_' + name], env: consul_environment,
    depends: redis_programs, suite: ['cluster', 'mutants'], timeout: 300, priority: 5)
endforeach

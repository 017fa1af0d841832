# One program per parser. It replays tests/fuzz/corpus/<name>, with small changes to each input. With -Dfuzz=true (clang
# only) that program is replay_<name>, and fuzz_<name> is libFuzzer's: fuzz_wire -max_total_time=60 tests/fuzz/corpus/wire
parties_dep = declare_dependency(sources: '../unit/security/parties.c', compile_args: unterminated_strings,
  include_directories: include_directories('../unit/security'), dependencies: [security_dep, wire_dep])
fuzz_targets = {
  'ticket': parties_dep,
  'handshake': parties_dep,
  'keyring': parties_dep,
  'chain': parties_dep,
  'wire': wire_dep,
  'bft': bft_group_dep,
  'answers': engine_dep,
  'proof': [security_dep, wire_dep],
  'net': net_dep,
  'pcapng': pcapng_dep,
  'config': config_dep,
  'machine': machine_dep,
  'packs': machine_dep,
  'steps': machine_dep,
  'units': machine_dep,
  'backup': recovery_dep,
  'tune': tune_dep,
  'qualify': qualify_pure_dep,
  'peer_endpoints': remote_dep,
  'peer_texts': declare_dependency(sources: '../../tools/load/parse.c', include_directories: inc_load,
    dependencies: remote_dep),
  'report': view_dep,
  'registry': registry_format_dep,
  'wal': [fakes_dep, storage_dep],
}
if gateway
  fuzz_targets += {'connection': probe_dep, 'gateway_config': gateway_configuration_dep, 'mirror': gateway_core_dep,
    'users': gateway_etcd_dep, 'resp': gateway_redis_dep, 'redis_commands': gateway_redis_dep,
    'redis_subscribers': gateway_redis_dep,
    'redis_libraries': gateway_redis_dep,
    'zookeeper_messages': [gateway_znodes_dep, engine_dep], 'zookeeper_tree': [gateway_znodes_dep, engine_dep]}
  fuzz_targets += {'import_replies': gateway_import_dep}
  fuzz_targets += {'consul_texts': gateway_consul_dep, 'consul_entries': gateway_consul_dep}
endif
foreach name, dependency : fuzz_targets
  corpus = meson.current_source_dir() / 'corpus' / name
  replay = executable((get_option('fuzz') ? 'replay_' : 'fuzz_') + name, 'fuzz_' + name + '.c', 'replay.c',
    dependencies: dependency)
  # Handshakes, whole clusters and whole logs are expensive, so only a release changes their inputs.
  expensive = name in ['handshake', 'chain', 'bft', 'wal']
  test('fuzz_' + name, replay, args: corpus, suite: ['fuzz', expensive ? 'release' : 'ci'], timeout: 480)
  if expensive
    test('fuzz_' + name + '_unchanged', replay, args: ['--unchanged', corpus], suite: ['fuzz', 'ci'])
  endif
  if get_option('fuzz')
    executable('fuzz_' + name, 'fuzz_' + name + '.c', dependencies: dependency, link_args: '-fsanitize=fuzzer')
  endif
endforeach

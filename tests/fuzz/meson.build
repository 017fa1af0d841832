# One program per parser. Without -Dfuzz=true they replay tests/fuzz/corpus/<name> as tests; with it
# (clang only) they are libFuzzer programs: fuzz_wire -max_total_time=60 tests/fuzz/corpus/wire
parties_dep = declare_dependency(sources: '../unit/security/parties.c',
  include_directories: include_directories('../unit/security'), dependencies: [security_dep, wire_dep])
fuzz_targets = {
  'ticket': parties_dep,
  'handshake': parties_dep,
  'wire': wire_dep,
  'net': net_dep,
  'config': config_dep,
  'machine': machine_dep,
  'backup': salvage_dep,
  'wal': [fakes_dep, storage_dep],
}
foreach name, dependency : fuzz_targets
  corpus = meson.current_source_dir() / 'corpus' / name
  if get_option('fuzz')
    fuzzer = executable('fuzz_' + name, 'fuzz_' + name + '.c', dependencies: dependency,
      c_args: '-fsanitize=fuzzer', link_args: '-fsanitize=fuzzer')
    test('fuzz_' + name, fuzzer, args: ['-runs=100000', '-max_total_time=10', corpus],
      suite: 'fuzz')
  else
    test('fuzz_' + name,
      executable('fuzz_' + name, 'fuzz_' + name + '.c', 'replay.c', dependencies: dependency),
      args: corpus, suite: 'fuzz')
  endif
endforeach

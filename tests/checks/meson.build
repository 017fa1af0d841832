# Each check of the project must turn red when a fault is planted. Those that start slow tools are in `full`.
checks = {'rules': [], 'modules': [], 'scripts': [], 'instructions': [], 'mutants': [],
  'languages': [], 'release': [], 'bindings': ['full'], 'tools': ['full'], 'sanitizers': ['full']}
foreach name, suites : checks
  test('checks_' + name, find_program('python3', native: true), args: ['-B', '-m', 'unittest', 'test_' + name],
    workdir: meson.current_source_dir(), suite: ['unit'] + suites, timeout: 120, priority: 10)
endforeach

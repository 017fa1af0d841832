# The parts of `conclave qualify` that make no system call: tests take these too.
qualify_includes = [include_directories('.'), inc_port]
qualify_pure_deps = [wire_dep, dependency('jansson'), cc.find_library('m')]
qualify_pure_dep = declare_dependency(include_directories: qualify_includes, dependencies: qualify_pure_deps,
  link_with: static_library('qualify_pure', 'spread.c', 'results.c', 'message.c', 'meeting.c', 'probes.c', 'report.c',
    'figures.c', 'check_hosts.c', 'check_network.c', 'check_machines.c', 'check_locks.c', 'print_words.c',
    'print_text.c', 'print_json.c', 'print_html.c', 'iops_limit.c',
    include_directories: qualify_includes, dependencies: qualify_pure_deps))
qualify_dep = declare_dependency(dependencies: [qualify_pure_dep, host_dep, port_dpdk_dep],
  link_with: static_library('qualify', 'qualify.c', 'run.c', 'run_open.c', 'steps.c', 'exchange.c', 'locker.c',
    'measure_network.c', 'measure_disk.c', 'measure_cpus.c', 'measure_locks.c', 'temporary.c',
    include_directories: [inc_public, inc_engine, inc_cli_base, inc_cli_delegated, inc_library],
    dependencies: [qualify_pure_dep, host_dep]))

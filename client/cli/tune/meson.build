# The parts of `conclave tune` that make no system call.
tune_pure_sources = files('text.c', 'formats.c', 'report.c', 'layout.c', 'judge_cpus.c', 'judge_net.c', 'judge_disk.c',
  'judge_system.c')
tune_sources = tune_pure_sources + files('root.c', 'read_cpus.c', 'read_net.c', 'read_disk.c', 'read_system.c', 'print.c',
  'changes.c', 'tune.c')

# Logic only; scripts/check proves that these libraries call nothing but mem* and assert.
inc_consensus = include_directories('.')
subdir('containers')
subdir('raft')
subdir('bft')
subdir('machine')

install_headers('conclave.h')
foreach name : ['access', 'admin', 'agent', 'call', 'election', 'groups', 'holders', 'kept', 'keys', 'leases',
    'locks', 'nodes', 'proof', 'queue', 'recipes', 'trace', 'watch'] + (server ? ['dpdk'] : [])
  install_headers('conclave' / name + '.h', subdir: 'conclave')
endforeach

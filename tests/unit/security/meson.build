names = ['channel', 'handshake', 'keyring', 'queue', 'key_text', 'gateways', 'renewal', 'dumps']
sources = ['parties.c']
foreach name : names
  sources += 'test_' + name + '.c'
endforeach
program = executable('unit_security', sources,
  dependencies: [suite_dep, security_dep, wire_dep])
foreach name : names
  test('security_' + name, program, args: 'security_' + name, suite: 'unit', timeout: 120)
endforeach

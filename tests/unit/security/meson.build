foreach name : ['channel', 'handshake']
  test('security_' + name, executable('test_' + name, 'test_' + name + '.c', 'parties.c',
    dependencies: [security_dep, wire_dep, cmocka]), suite: 'unit', timeout: 120)
endforeach

# Encryption, tickets and handshakes, for nodes and clients: begin with sealed.h. OpenSSL and ipsec-mb are loaded on first
# use, so the build takes only their headers. A client can be built without them, and then uses only open clusters.
links_openssl = get_option('openssl') == 'link'
openssl = dependency('openssl', version: least_versions['openssl'], required: server or links_openssl, static: links_openssl)
openssl_archives = []
openssl_linked = []
if links_openssl
  foreach name : ['libssl.a', 'libcrypto.a']
    openssl_archives += files(openssl.get_variable(pkgconfig: 'libdir') / name)
  endforeach
  # Threads call into OpenSSL when they end, so a library that contains it must never be unloaded.
  openssl_linked = declare_dependency(dependencies: openssl,
    link_args: ['-Wl,--exclude-libs,libssl.a:libcrypto.a', '-Wl,-z,nodelete'])
endif
inc_security = include_directories('.')
if openssl.found()
  security_uses = [openssl.partial_dependency(compile_args: true, includes: true), openssl_linked, threads]
  link_advice = (get_option('python') ? 'install the package with pip -Csetup-args=' : 'build libconclave with ') + '-Dopenssl=link'
  conclave_security = static_library('conclave_security', 'libraries.c', 'cipher.c', 'channel.c', 'ticket.c', 'dialer.c',
    'key_text.c', 'pem.c', 'private_key.c', 'undumped.c', 'loader.c', 'openssl_' + get_option('openssl') + '.c',
    'certificate.c', 'key_file.c', 'summary.c', 'voters.c', 'tls.c', 'handshake_client.c',
    'credentials_cache.c', include_directories: inc_wire, dependencies: security_uses,
    c_args: '-DOPENSSL_LINK_ADVICE="' + link_advice + '"')
  # What only nodes and operators need.
  security_server = static_library('conclave_security_server', 'acceptor.c', 'handshake_server.c', 'authority.c', 'chain.c',
    'issue.c', 'key_file_write.c', 'renewal.c',
    'gateway_identity.c', 'keyring.c', 'handshake_queue.c', 'handshaker.c', 'handshaker_calls.c',
    include_directories: inc_wire, dependencies: security_uses, build_by_default: server)
  security_dep = declare_dependency(link_with: [security_server, conclave_security],
    include_directories: [inc_security, inc_wire], dependencies: security_uses)
endif

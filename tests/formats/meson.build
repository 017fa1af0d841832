# Stored data of every format, written by the commit that introduced it (docs/internals/formats.md).
formats = ['1', '2', '3', '4', '5', '6', '7', '8', '9', '10', '11', '12', '13']
foreach format : formats
  test('format_' + format, find_program('opens.sh'), args: [meson.project_build_root(), format],
    depends: [conclaved, conclave_cli], timeout: 600,
    suite: ['upgrade'] + (format == formats[-1] ? [] : ['ci']),
    priority: format.to_int() < 5 ? 4 : 10)
endforeach
foreach format : ['11', '12', '13']
  test('format_bft_' + format, find_program('bft.sh'), args: [meson.project_build_root(), format],
    depends: [conclaved, conclave_cli], suite: ['upgrade'] + (format == '13' ? [] : ['ci']), timeout: 600)
endforeach
test('formats_complete', find_program('complete.sh'), args: [meson.project_build_root()] + formats,
  depends: [conclaved, conclave_cli], suite: 'upgrade', timeout: 600)
keeper = executable('keeper', 'keeper.c', dependencies: client_dep) # for write.sh
packer = executable('packer', 'packer.c', dependencies: client_dep) # likewise
brancher = executable('brancher', 'brancher.c', link_with: conclave_whole, # also for tests/upgrade
  dependencies: [engine_dep, threads, openssl_linked],
  include_directories: [inc_security, include_directories('../../client/library', '../../protocol/names')])
if gateway
  test('format_protocols', python_test, args: [meson.project_build_root(), files('protocols.py')],
    depends: redis_programs, suite: 'upgrade', timeout: 300)
  foreach release : ['0.6.0', '0.8.0']
    test('format_gateways_' + release.underscorify(), python_test,
      args: [meson.project_build_root(), files('gateways.py'), release],
      depends: redis_programs, suite: ['upgrade', 'ci'], timeout: 300)
  endforeach
  foreach sample : ['0.1.0', '0.1.0-pre-shared', '0.6.0', '0.8.0']
    test('format_cluster_' + sample.underscorify(), find_program('clusters.sh'), args: [meson.project_build_root(), sample],
      depends: with_gateway + [wrong_clock], suite: ['upgrade', 'ci'], timeout: 600, priority: 5)
  endforeach
endif

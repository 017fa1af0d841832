# The dissector for Wireshark. generate.py explains how it is made. The top meson.build names its headers.
dissector_modules = files('text.lua', 'span.lua', 'structs.lua', 'values.lua', 'exchanges.lua', 'calls.lua',
  'packs.lua', 'messages.lua', 'checksum.lua', 'frames.lua', 'plugin.lua')
dissector = custom_target('dissector', input: [dissector_headers, dissector_modules],
  output: ['conclave.lua', 'dissector_proof.c'], depend_files: 'headers.py', env: {'PYTHONDONTWRITEBYTECODE': '1'},
  command: [find_program('generate.py'), meson.project_version(), '@OUTPUT@', '@INPUT@'],
  install: true, install_dir: [get_option('datadir') / 'conclave/wireshark', false], install_tag: ['runtime', false])
# It has only assertions.
dissector_proof = static_library('dissector_proof', dissector[1],
  include_directories: dissector_includes)

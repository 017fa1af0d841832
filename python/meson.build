# The native part of the Python package: libconclave and the callbacks. scripts/wheel packs it.
python_native = shared_module('_conclave', 'mailbox.c', name_prefix: '', include_directories: inc_public,
  link_whole: conclave_whole, dependencies: threads, build_by_default: not meson.is_subproject(),
  link_args: '-Wl,--version-script=' + meson.project_source_root() / 'client/conclave.map')

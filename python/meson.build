# The Python package is in bindings/python. This folder only keeps two paths that scripts know: the link python/conclave,
# and build/python/_conclave.so.
python_native = shared_module('_conclave', python_native_source, name_prefix: '',
  include_directories: [inc_public, inc_wire, inc_engine, inc_security, inc_library, inc_names], c_args: '-fno-exceptions',
  link_whole: conclave_whole, dependencies: [threads, openssl_linked], build_by_default: not meson.is_subproject(),
  link_args: export_map_argument,
  install: get_option('python'), install_dir: python_package_dir, install_tag: 'python-runtime')

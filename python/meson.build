# The native part of the Python package: libconclave and closing.c. scripts/wheel packs it, or pip installs it with
# the option `python` (pyproject.toml).
package_dir = get_option('libdir')
if get_option('python')
  package_dir = import('python').find_installation(pure: false).get_install_dir() / 'conclave'
  install_subdir('conclave', install_dir: package_dir, strip_directory: true, exclude_directories: '__pycache__',
    install_tag: 'python-runtime')
endif
python_native = shared_module('_conclave', 'closing.c', name_prefix: '', include_directories: inc_public,
  link_whole: conclave_whole, dependencies: [threads, openssl_linked], build_by_default: not meson.is_subproject(),
  link_args: '-Wl,--version-script=' + meson.project_source_root() / 'client/conclave.map',
  install: get_option('python'), install_dir: package_dir, install_tag: 'python-runtime')

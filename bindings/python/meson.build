# The native part of the Python package: libconclave and the agent's extension. scripts/wheel packs it, or pip
# installs it with the option `python` (pyproject.toml). python/meson.build links it.
python_package_dir = get_option('libdir')
if get_option('python')
  python_package_dir = import('python').find_installation(pure: false).get_install_dir() / 'conclave'
  install_subdir('conclave', install_dir: python_package_dir, strip_directory: true,
    exclude_directories: '__pycache__', install_tag: 'python-runtime')
endif
python_native_source = files(meson.project_source_root() / 'client/agent/extension.c')

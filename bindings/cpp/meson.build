# The C++ client consists of headers, so the build needs no C++ compiler.
install_subdir('include', install_dir: get_option('includedir'), strip_directory: true, install_tag: 'devel')
# For projects that have this one as a subproject.
conclave_cpp_dep = declare_dependency(dependencies: conclave_dep, include_directories: 'include')

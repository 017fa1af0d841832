# Checks the compiler and Python, which users install themselves, and fills Python's environment; sourced by
# scripts/setup.
# shellcheck shell=bash

require_compiler() {
    local cc
    read -ra cc <<< "${CC:-cc}"
    "${cc[@]}" -fsyntax-only base/compiler_check.h 2> /dev/null && return
    die "${cc[*]} is missing or too old. $(sed -n 's/^#error "\(.*\)"/\1/p' base/compiler_check.h)"
}

# Sets PYTHON to the user's own interpreter, without the links and wrappers that a version manager adds.
require_python() {
    local oldest found path=:$PATH:
    oldest=$(sed -n 's/^requires-python = ">=\(.*\)"/\1/p' pyproject.toml)
    path=${path//:"$PYTHON_ENV/bin":/:}
    read -r found PYTHON < <(PATH=${path:1:-1} python3 -c \
        'import os, sys; print(sys.version.split()[0], os.path.realpath(sys.executable))' 2> /dev/null) &&
        is_new_enough Python "$found" "$oldest" > /dev/null && return
    die "python3 is ${found:-missing}, but the tests and scripts need Python $oldest or later. Install it, and put its" \
        "folder first in the PATH."
}

has_python_env() { [ "$PYTHON_ENV/bin/python3" -ef "$PYTHON" ] && [ -e "$PYTHON_ENV/installed" ]; }

has_python_packages() { # NAME==VERSION...
    local package
    has_python_env || return 1
    for package in "$@"; do [[ $'\n'$(< "$PYTHON_ENV/installed")$'\n' == *$'\n'"$package"$'\n'* ]] || return 1; done
}

install_python_packages() ( # NAME==VERSION...
    mkdir -p "${PYTHON_ENV%/*}"
    exec 9> "$PYTHON_ENV.lock"
    flock 9
    say "installing into $PYTHON_ENV: python $*"
    if ! has_python_env; then
        [ -e "$PYTHON_ENV/pyvenv.cfg" ] || [ -z "$(ls -A "$PYTHON_ENV" 2> /dev/null)" ] ||
            die "$PYTHON_ENV is no Python environment, and is not empty: name another folder in CONCLAVE_PYTHON_ENV"
        "$PYTHON" -m venv --clear "$PYTHON_ENV" || die "$PYTHON could not create $PYTHON_ENV: see the lines above"
    fi
    [ $# = 0 ] || "$PYTHON_ENV/bin/python3" -m pip install --quiet --disable-pip-version-check "$@" ||
        die "pip could not install these packages: see the lines above, and check the network connection"
    "$PYTHON_ENV/bin/python3" -m pip freeze | tr '[:upper:]_' '[:lower:]-' > "$PYTHON_ENV/installed"
)

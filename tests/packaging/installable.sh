#!/usr/bin/env bash
# The target `installable` builds all that `meson install` installs, and no test or other benchmark.
#
#   tests/packaging/installable.sh BUILD
set -euo pipefail
build=$(cd "$1" && pwd)
cd "$(dirname "$0")/../.."
. scripts/lib.sh
built=$(ninja -C "$build" -t graph installable | sed -n 's/^"[^"]*" \[label="\([^"]*\)"\]$/\1/p')
installed=$(jq -r '.[] | select(.installed) | .filename[]' "$build/meson-info/intro-targets.json" | grep .)
for file in $installed; do
    grep -qxF "${file#"$build"/}" <<< "$built" || die "$file is installed, but not built"
done
! grep -E '^(tests|bench|examples|fakes)/' <<< "$built" | grep -vE '^bench/(conclave-bench|libload\.a)' ||
    die "these are built, but not installed"
say "passed"

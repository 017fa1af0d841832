#!/usr/bin/env bash
# Each format in docs/internals/formats.md has a directory here that its commit wrote, and a test. Each release in
# docs/versions.md has a directory with its feature level, because a new level can store new things. Only between two
# releases may this source tree have a further level, which can still change.
#
#   tests/formats/complete.sh BUILD TESTED-FORMAT...
# shellcheck disable=SC2034 # read by lib.sh
FORMAT=0
. "$(dirname "$0")/lib.sh"
advice='see "Testing the formats" in docs/internals/formats.md'

[ "$(documented_formats | cut -d' ' -f1 | xargs)" = "${*:2}" ] ||
    die "tests/formats/meson.build tests other formats than the manual lists: $advice"
while read -r format commit; do
    [ "$(jq -r .commit "tests/formats/$format/origin.json")" = "$commit" ] ||
        die "format $format has no directory of commit $commit: $advice"
done < <(documented_formats)

# The columns are the release, its level, its format, and "commit" if the release is out.
releases=$(tr -d '|' < docs/versions.md | grep -E '^ [0-9]+\.[0-9]+\.[0-9]+  [0-9]+  [0-9]+ ')
while read -r release level format _; do
    [ "$(jq .level "tests/formats/$format/origin.json")" = "$level" ] ||
        die "release $release has no directory of format $format with feature level $level: $advice"
done <<< "$releases"

cluster_test_begin "$1" udp
version=$(conclave --version | cut -d ' ' -f 2)
read -r release level _ is_out _ <<< "$releases"
[ "$release" = "$version" ] || die "the first release in docs/versions.md is $release, not $version"
supported=$(conclave upgrade status -w json | jq -e '.nodes[0].supports')
[ "$supported" = "$level" ] || { [ "$is_out" = commit ] && [ "$supported" = $((level + 1)) ]; } ||
    die "this source tree has feature level $supported, but release $version has $level: $advice"
cluster_test_end

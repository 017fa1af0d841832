#!/usr/bin/env bash
# Checks the Go client, its tests and its guide with gofmt and go vet, and that the reference can be printed.
. "$(dirname "$0")/lib.sh"
command -v gofmt > /dev/null || skip "gofmt is not installed"

folders=()
for folder in bindings/go tests/bindings/go bench/languages/go examples; do
    [ -z "$(find "$folder" -name '*.go' -print -quit)" ] || folders+=("./$folder")
done
differences=$(
    gofmt -d ./*.go "${folders[@]}" 2>&1 || true
    for number in $(guide_examples); do guide_block go "$number" | gofmt -d 2>&1 || true; done
)
[ -z "$differences" ] || { echo "$differences" && exit 1; }

# The package that compiles the C sources has no code in Go, and would take long. vet also checks that nothing needs a
# later Go than go.mod names.
mapfile -t packages < <(go list -e -tags libconclave . "${folders[@]/%//...}" | grep -v /internal/library)
go vet -tags libconclave "${packages[@]}"
go doc -all ./bindings/go > /dev/null

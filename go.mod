// The client for Go is in bindings/go. Its module begins here, because it compiles the C sources.
// With ".git" in the path, Go asks git for it, and git can be told the real URL: see
// docs/guides/go.md. Nobody can register a name under ".example".
module conclave.example/conclave.git

go 1.27

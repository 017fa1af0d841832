//go:build linux && cgo && !libconclave

package conclave

import _ "conclave.example/conclave.git/bindings/go/internal/library" // compiles the C library

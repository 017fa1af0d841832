//go:build !linux || !cgo

package conclave

// The compiler's complaint about this name tells the user what is missing.
var _ = conclave_needs_Linux_and_a_C_compiler_and_CGO_ENABLED_1

//go:build linux && cgo && libconclave

package conclave

// #cgo LDFLAGS: -lconclave
import "C"

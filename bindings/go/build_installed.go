//go:build libconclave

package conclave

// #cgo LDFLAGS: -lconclave
import "C"

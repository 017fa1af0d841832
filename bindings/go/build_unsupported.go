//go:build !linux || !cgo

package conclave

import (
	"runtime"
	"time"
)

// This file takes the place of agent.go and convert.go, so that programs still compile. Connect
// fails, so no agent exists and no completion arrives.

func openAgent(Config, string) (*agent, error) { return nil, newError(0, "") }

func newError(_ status, name string) *Error {
	message := "This program was built without cgo, which the client needs: install a C compiler " +
		"and libssl-dev, and build with CGO_ENABLED=1. To cross-compile, also set CC."
	if runtime.GOOS != "linux" {
		message = "The client needs Linux, but this program was built for " + runtime.GOOS +
			": run it in a Linux container, or use a client of etcd with Conclave's gateway."
	}
	return &Error{Kind: ErrOther, Name: name, Message: message, Step: -1}
}

type agent struct{ agentMethods }

type agentMethods interface {
	close()
	alive()
	start(id uint64, r *request, waitMs uint32) (uint64, *answer, error)
	reuse(id uint64, r *request) (item, token uint64)
	end(item uint64) status
	check(item uint64) status
	token(item uint64) uint64
	remaining(item uint64) time.Duration
	giveBack(item uint64)
	read(item uint64, bytes int)
	counters() map[string]uint64
	take(waitMs uint64) *completion
}

type completion struct {
	kind, status    uint32
	bytes, revision uint64
	result, event   any
}

func idOf(*completion) uint64 { return 0 }
func copyAnswer(any) *answer  { return nil }
func copyEvent(any) Event     { return Event{} }
func libraryVersion() string  { return "" }

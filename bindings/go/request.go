package conclave

import "unsafe"

// status is an enum conclave_status.
type status = uint32

// A request is a struct conclave_agent_call in Go's types.
type request struct {
	operation, flags                         uint32
	kind, policy, permits, priority, space   uint32
	item, lease, token, version, revision    uint64
	ttlMs, marginMs, delayMs, waitMs, keepMs uint64
	addend                                   int64

	name, value, after, note string
	moreNames                []string
	steps                    []step
	problem                  string // not empty: why the package itself refuses it
}

// A step is a condition or an action of a transaction.
type step struct {
	kind, flags, relation uint8
	name, value           string
	number                uint64
	amount                int64
	problem               string
}

func newRequest(operation uint32, name string) request {
	return request{operation: operation, name: name}
}

// setValue does not copy the value. The agent does that before the call returns.
func (r *request) setValue(value []byte) {
	r.value = unsafe.String(unsafe.SliceData(value), len(value))
}

// refuse keeps the first problem.
func (r *request) refuse(problem string) {
	if r.problem == "" {
		r.problem = problem
	}
}

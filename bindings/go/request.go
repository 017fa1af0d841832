package conclave

// #include <stdlib.h>
// #include "conclave/agent.h"
import "C"

import "unsafe"

// A request is a call of the agent, with its texts and lists still in Go.
type request struct {
	call                     C.struct_conclave_agent_call // never points to Go memory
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

func newRequest(operation C.uint32_t, name string) request {
	return request{call: C.struct_conclave_agent_call{operation: operation}, name: name}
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

// copyListsToC puts the steps and further names into one block of C memory, to which r.call then
// points. The caller frees the block. Nil: there is no memory.
func (r *request) copyListsToC() unsafe.Pointer {
	stepsSize := len(r.steps) * C.sizeof_struct_conclave_agent_step
	arraysSize := stepsSize + len(r.moreNames)*C.sizeof_struct_conclave_bytes
	size := arraysSize
	for _, s := range r.steps {
		size += len(s.name) + len(s.value)
	}
	for _, name := range r.moreNames {
		size += len(name)
	}
	block := C.calloc(1, C.size_t(size))
	if block == nil {
		return nil
	}
	texts := unsafe.Slice((*byte)(block), size)[arraysSize:]
	place := func(text string) C.struct_conclave_bytes {
		start := unsafe.Pointer(unsafe.SliceData(texts))
		texts = texts[copy(texts, text):]
		return C.struct_conclave_bytes{data: start, length: C.size_t(len(text))}
	}
	steps := unsafe.Slice((*C.struct_conclave_agent_step)(block), len(r.steps))
	for i, s := range r.steps {
		steps[i] = C.struct_conclave_agent_step{
			kind: C.uint8_t(s.kind), flags: C.uint8_t(s.flags), relation: C.uint8_t(s.relation),
			name: place(s.name), value: place(s.value),
			number: C.uint64_t(s.number), amount: C.int64_t(s.amount),
		}
	}
	names := unsafe.Slice((*C.struct_conclave_bytes)(unsafe.Add(block, stepsSize)), len(r.moreNames))
	for i, name := range r.moreNames {
		names[i] = place(name)
	}
	r.call.steps, r.call.step_count = unsafe.SliceData(steps), C.size_t(len(steps))
	r.call.more_names, r.call.more_count = unsafe.SliceData(names), C.size_t(len(names))
	return block
}

//go:build linux && cgo

package conclave

// #include <stdlib.h>
// #include "conclave/agent.h"
import "C"

import "unsafe"

// copyNumbersToC leaves out the texts and the lists, so the call points to no Go memory. Returning
// the call would copy it twice more.
func (r *request) copyNumbersToC(call *C.struct_conclave_agent_call) {
	call.operation, call.flags = C.uint32_t(r.operation), C.uint32_t(r.flags)
	call.item, call.lease, call.token = C.uint64_t(r.item), C.uint64_t(r.lease), C.uint64_t(r.token)
	call.version, call.revision = C.uint64_t(r.version), C.uint64_t(r.revision)
	call.addend, call.ttl_ms = C.int64_t(r.addend), C.uint64_t(r.ttlMs)
	call.margin_ms, call.delay_ms = C.uint64_t(r.marginMs), C.uint64_t(r.delayMs)
	call.wait_ms, call.keep_ms = C.uint64_t(r.waitMs), C.uint64_t(r.keepMs)
	call.kind, call.policy, call.space = C.uint32_t(r.kind), C.uint32_t(r.policy), C.uint32_t(r.space)
	call.permits, call.priority = C.uint32_t(r.permits), C.uint32_t(r.priority)
}

// copyListsToC puts the steps and further names into one block of C memory, to which the call then
// points. The caller frees the block. Nil: there is no memory.
func (r *request) copyListsToC(call *C.struct_conclave_agent_call) unsafe.Pointer {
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
	call.steps, call.step_count = unsafe.SliceData(steps), C.size_t(len(steps))
	call.more_names, call.more_count = unsafe.SliceData(names), C.size_t(len(names))
	return block
}

func copyAnswer(r *C.struct_conclave_result) *answer {
	a := &answer{
		status: r.status, token: uint64(r.token), lease: uint64(r.lease), index: uint64(r.index),
		revision: uint64(r.revision), version: uint64(r.version), count: uint64(r.count),
		sum: int64(r.sum), step: -1,
		ours: bool(r.ours), succeeded: bool(r.succeeded), more: r.more != 0,
		value: copyBytes(r.value, r.value_length),
	}
	if r.step != C.CONCLAVE_NO_STEP {
		a.step = int(r.step)
	}
	if r.status != C.CONCLAVE_OK {
		a.err = explainedError(r.status, "", r.reason)
		a.err.Revision, a.err.Version = a.revision, a.version
	}
	if r.entries != nil {
		for _, entry := range unsafe.Slice(r.entries, r.listed) {
			a.entries = append(a.entries, copyEntry(&entry))
		}
	}
	if r.results != nil {
		for _, result := range unsafe.Slice(r.results, r.listed) {
			a.results = append(a.results, copyResult(&result))
		}
	}
	return a
}

func copyBytes(data unsafe.Pointer, length C.uint32_t) []byte {
	if data == nil {
		return nil
	}
	return C.GoBytes(data, C.int(length))
}

func copyEntry(e *C.struct_conclave_entry) Entry {
	return Entry{
		Key: C.GoStringN(e.name, C.int(e.name_length)), Value: copyBytes(e.value, e.value_length),
		Version: uint64(e.version), Created: uint64(e.created), Modified: uint64(e.modified),
		Lease: uint64(e.lease),
	}
}

func copyResult(r *C.struct_conclave_txn_result) Result {
	result := Result{
		Found: r.status != C.CONCLAVE_NOT_FOUND, Value: copyBytes(r.value, r.value_length),
		Version: uint64(r.version), Revision: uint64(r.revision), Sum: int64(r.sum),
	}
	if result.Found && r.status != C.CONCLAVE_OK {
		err := newError(r.status, "")
		err.Kind = ErrOther // the usual kinds of these statuses would deny that the action has run
		err.Message = "The action was executed, but its result could not be read in time: read " +
			"fewer keys in one transaction, or raise the timeout."
		result.Err = err
	}
	return result
}

func copyEvent(e *C.struct_conclave_event) Event {
	return Event{
		What: What(e.what), Name: C.GoStringN(e.name, C.int(e.name_length)),
		Value: copyBytes(e.value, e.value_length), Revision: uint64(e.revision),
		Version: uint64(e.version), Token: uint64(e.token), Lease: uint64(e.lease),
	}
}

func newError(s status, name string) *Error { return explainedError(s, name, nil) }

// The reason may be nil.
func explainedError(s status, name string, reason *C.char) *Error {
	var message [C.CONCLAVE_MESSAGE_BYTES]C.char
	C.conclave_failure_message(s, reason, &message[0])
	return &Error{
		Kind: Kind(C.conclave_failure_of(s)), Status: C.GoString(C.conclave_status_name(s)),
		Name: name, Message: C.GoString(&message[0]), Step: -1,
	}
}

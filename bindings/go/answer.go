package conclave

// #include "conclave/agent.h"
import "C"

import "unsafe"

// An answer is a copy of a struct conclave_result in Go memory.
type answer struct {
	status                                 status
	err                                    *Error // nil with CONCLAVE_OK
	token, lease, index, revision, version uint64
	count                                  uint64
	sum                                    int64
	step                                   int // -1: none
	ours, succeeded, more                  bool
	value                                  []byte
	entries                                []Entry
	results                                []Result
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
		a.err = newError(r.status, "", r.reason)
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
		err := newError(r.status, "", nil)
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

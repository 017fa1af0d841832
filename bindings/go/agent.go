//go:build linux && cgo

package conclave

/*
#cgo CFLAGS: -I${SRCDIR}/../../include
#cgo noescape submit
#cgo nocallback submit

#include <stdlib.h>
#include "conclave/agent.h"

// Go never looks inside. With an incomplete type, cgo would check this pointer in each call. The
// Go struct `agent` would also count as free of pointers, and share a block with other tiny objects
// that can keep its cleanup from running.
struct conclave_agent {
    char opaque;
};

struct submitted {
    enum conclave_status status;
    struct conclave_receipt receipt;
    const struct conclave_result *answer;
};

static struct conclave_bytes bytes_of(_GoString_ text) {
    return (struct conclave_bytes){_GoStringPtr(text), _GoStringLen(text)};
}

// Go memory that is passed to C must not point to Go memory, and a pointer of Go must not hold a
// plain number. So the texts and the context join the call only here. `numbers` is the rest of the
// call. As a pointer to bytes, it spares cgo a search for pointers in each call.
static struct submitted submit(conclave_agent_t *agent, bool reuses, uint32_t wait_ms,
                               const char *numbers, uintptr_t context, _GoString_ name,
                               _GoString_ value, _GoString_ after, _GoString_ note) {
    struct conclave_agent_call call = *(const struct conclave_agent_call *)numbers;
    struct submitted result = {0};
    call.context = (void *)context;
    call.name = bytes_of(name);
    call.value = bytes_of(value);
    call.after = bytes_of(after);
    call.note = bytes_of(note);
    result.status =
        reuses ? conclave_agent_reuse(agent, &call, &result.receipt)
               : conclave_agent_run(agent, &call, wait_ms, &result.receipt, &result.answer);
    return result;
}
*/
import "C"

import (
	"math"
	"runtime"
	"time"
	"unsafe"

	// Go's build cache looks only at the files of a package's folder, and at the packages that it
	// imports. This one embeds the headers, so a change of them rebuilds this package.
	_ "conclave.example/conclave.git"
)

type completion = C.struct_conclave_completion

// An agent owns a conclave_agent_t. Calls are allowed after the close, so only the garbage
// collector knows when it can be freed. Each method keeps it alive until C has returned.
type agent struct{ c *C.conclave_agent_t }

// openAgent waits for the cluster inside C.
func openAgent(c Config, endpoints string) (*agent, error) {
	options := C.struct_conclave_agent_options{
		cluster: C.uint64_t(c.Cluster), timeout_ms: C.uint32_t(min(toMs(c.Timeout), math.MaxUint32)),
		operations: C.uint32_t(c.Operations), waits: C.uint32_t(c.Waits),
		locks: C.uint32_t(c.Locks), watches: C.uint32_t(c.Watches),
	}
	if c.AcceptOpen {
		options.accept_open = 1
	}
	if c.RevokeOnExit {
		options.revoke_on_exit = 1
	}
	options.endpoints = C.CString(endpoints)
	defer C.free(unsafe.Pointer(options.endpoints))
	if c.Credentials != "" {
		options.credentials = C.CString(c.Credentials)
		defer C.free(unsafe.Pointer(options.credentials))
	}
	var opened *C.conclave_agent_t
	var sentence [C.CONCLAVE_ERROR_BYTES]C.char
	if s := C.conclave_agent_open(&options, &opened, &sentence[0]); s != C.CONCLAVE_OK {
		err := newError(s, "")
		err.Message = C.GoString(&sentence[0])
		return nil, err
	}
	if s := C.conclave_agent_use_watchdog(opened, C.uint64_t(toMs(c.Watchdog))); s != C.CONCLAVE_OK {
		C.conclave_agent_free(opened)
		return nil, invalid("", "The watchdog's limit is 10 ms to 24 hours.")
	}
	a := &agent{opened}
	runtime.AddCleanup(a, func(c *C.conclave_agent_t) { C.conclave_agent_free(c) }, opened)
	return a, nil
}

func (a *agent) close() {
	C.conclave_agent_close(a.c)
	runtime.KeepAlive(a)
}

func (a *agent) alive() {
	C.conclave_agent_alive(a.c)
	runtime.KeepAlive(a)
}

func (a *agent) submit(
	reuses C.bool, waitMs uint32, id uint64, r *request, call *C.struct_conclave_agent_call,
) C.struct_submitted {
	numbers := (*C.char)(unsafe.Pointer(call))
	result := C.submit(
		a.c, reuses, C.uint32_t(waitMs), numbers, C.uintptr_t(id), r.name, r.value, r.after, r.note)
	runtime.KeepAlive(a)
	return result
}

// start returns the item of the call, whose completions will have this id. If the answer comes
// within waitMs, start returns it too, and it does not become a completion.
func (a *agent) start(id uint64, r *request, waitMs uint32) (uint64, *answer, error) {
	var call C.struct_conclave_agent_call
	r.copyNumbersToC(&call)
	if len(r.steps) > 0 || len(r.moreNames) > 0 {
		lists := r.copyListsToC(&call)
		if lists == nil {
			return 0, nil, newError(C.CONCLAVE_SYSTEM, r.name)
		}
		defer C.free(lists)
	}
	result := a.submit(false, waitMs, id, r, &call)
	if result.status != C.CONCLAVE_OK {
		return 0, nil, explainedError(result.status, r.name, result.receipt.reason)
	}
	var early *answer
	if result.answer != nil {
		early = copyAnswer(result.answer)
		C.conclave_free(unsafe.Pointer(result.answer))
	}
	return uint64(result.receipt.item), early, nil
}

// reuse returns the item 0 unless the lock was kept.
func (a *agent) reuse(id uint64, r *request) (item, token uint64) {
	if r.keepMs == 0 || len(r.moreNames) > 0 {
		return 0, 0
	}
	var call C.struct_conclave_agent_call
	r.copyNumbersToC(&call)
	receipt := a.submit(true, 0, id, r, &call).receipt
	return uint64(receipt.item), uint64(receipt.token)
}

func (a *agent) end(item uint64) status {
	s := C.conclave_agent_end(a.c, C.uint64_t(item))
	runtime.KeepAlive(a)
	return s
}

func (a *agent) check(item uint64) status {
	s := C.conclave_agent_check(a.c, C.uint64_t(item))
	runtime.KeepAlive(a)
	return s
}

func (a *agent) token(item uint64) uint64 {
	defer runtime.KeepAlive(a)
	return uint64(C.conclave_agent_token(a.c, C.uint64_t(item)))
}

func (a *agent) remaining(item uint64) time.Duration {
	defer runtime.KeepAlive(a)
	return time.Duration(C.conclave_agent_remaining_ms(a.c, C.uint64_t(item))) * time.Millisecond
}

func (a *agent) giveBack(item uint64) {
	C.conclave_agent_give_back(a.c, C.uint64_t(item))
	runtime.KeepAlive(a)
}

func (a *agent) read(item uint64, bytes int) {
	C.conclave_agent_read(a.c, C.uint64_t(item), C.size_t(bytes))
	runtime.KeepAlive(a)
}

func (a *agent) counters() map[string]uint64 {
	defer runtime.KeepAlive(a)
	counters := map[string]uint64{}
	for i := C.uint32_t(0); C.conclave_client_counter_name(i) != nil; i++ {
		name := C.GoString(C.conclave_client_counter_name(i))
		counters[name] = uint64(C.conclave_agent_counter(a.c, i))
	}
	return counters
}

// take returns nil, or a completion that is valid until the next call.
func (a *agent) take(waitMs uint64) *completion {
	defer runtime.KeepAlive(a)
	return C.conclave_agent_take(a.c, C.uint64_t(waitMs))
}

// idOf never loads the context as a pointer, because the runtime would reject a small number.
func idOf(c *completion) uint64 {
	return uint64(*(*uintptr)(unsafe.Pointer(&c.context)))
}

func libraryVersion() string { return C.GoString(C.conclave_version()) }

package conclave

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// A receiver gets the completions of one call. It runs on the dispatcher's goroutine, so it must
// not wait, and it must copy what it keeps.
type receiver interface {
	receive(*completion) (expectsMore bool)
}

// A dispatcher takes the completions of an agent, and hands them to their receivers. It is the only
// goroutine that waits for long inside C. It does not point to its Client, so that one can be
// collected.
type dispatcher struct {
	*agent
	lastID atomic.Uint64
	holds  atomic.Int64  // locks, leaderships and leases that the program has not released
	ended  chan struct{} // closed after the last completion

	waits   atomic.Bool // a goroutine waits for its answer inside C
	yielded time.Time   // belongs to that goroutine

	mutex     sync.Mutex
	receivers map[uint64]receiver
}

func newDispatcher(a *agent) *dispatcher {
	return &dispatcher{agent: a, ended: make(chan struct{}), receivers: map[uint64]receiver{}}
}

func (d *dispatcher) newID() uint64 { return d.lastID.Add(1) }

func (d *dispatcher) register(id uint64, r receiver) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	d.receivers[id] = r
}

func (d *dispatcher) unregister(id uint64) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	delete(d.receivers, id)
}

func (d *dispatcher) find(id uint64) receiver {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	return d.receivers[id]
}

// The end of a context takes effect only after this wait. A slower call hardly gains from it.
const receiveMs = 10

const yieldEvery = 5 * time.Millisecond

// begin starts a call for whose answer the goroutine then waits. One goroutine at a time receives
// its answer inside C, which saves three thread switches. More would each occupy a thread.
func (d *dispatcher) begin(ctx context.Context, id uint64, r *request) (uint64, *answer, error) {
	deadline, hasDeadline := ctx.Deadline()
	endsSoon := hasDeadline && time.Until(deadline) < receiveMs*time.Millisecond
	if endsSoon || !d.waits.CompareAndSwap(false, true) {
		return d.start(id, r, 0)
	}
	defer d.waits.Store(false)
	// The runtime counts the waits in C as one long run. After 10 ms it would take the processor
	// away in each of them, which makes a lock a tenth slower.
	if now := time.Now(); now.Sub(d.yielded) > yieldEvery {
		d.yielded = now
		runtime.Gosched()
	}
	return d.start(id, r, receiveMs)
}

// run returns when the agent has been closed.
func (d *dispatcher) run() {
	defer close(d.ended)
	for c := d.next(); c.kind != _CONCLAVE_COMPLETION_POST; c = d.next() {
		id := idOf(c)
		if r := d.find(id); r != nil && !r.receive(c) {
			d.unregister(id)
		}
	}
}

func (d *dispatcher) next() *completion {
	c := d.take(0)
	for c == nil {
		// The goroutines that were just woken are queued on this thread. If it went to sleep in C
		// now, they would wait until the runtime moves them to another one.
		runtime.Gosched()
		c = d.take(_CONCLAVE_WAIT_FOREVER)
	}
	return c
}

// closeDropped closes the agent of a Client that the program can no longer reach. A program may
// take a lock until it exits and keep no pointer, so that lock must still be renewed.
func (d *dispatcher) closeDropped() {
	if d.holds.Load() == 0 {
		go d.close()
	}
}

package conclave

import (
	"context"
	"sync"
	"time"
)

// A Hold is what a [Lock], a [Leadership] and a [Lease] have in common: it is yours until you
// release it or lose it. The garbage collector never releases one.
type Hold struct {
	client   *Client
	name     string
	id, item uint64
	number   uint64 // the token, or the id of a lease. After an upgrade, the mutex guards it

	mutex    sync.Mutex
	notices  *notices        // nil for a kept lock that was used again, until the program asks for them
	ctx      *checkedContext // nil until the program asks for it
	loss     status          // what the release has found
	kept     bool
	released bool
	upgraded bool // an upgrade was tried, so only the agent knows the token
}

// notices receives the answer to an acquire, and then the news about its grant or lease.
type notices struct {
	name    string
	answers mailbox
	wanted  chan struct{}
	ctx     context.Context
	cancel  context.CancelCauseFunc
}

func (n *notices) receive(c *completion) bool {
	switch c.kind {
	case _CONCLAVE_COMPLETION_DONE:
		n.answers.receive(c)
	case _CONCLAVE_COMPLETION_WANTED:
		select {
		case n.wanted <- struct{}{}:
		default: // the last one is still unread
		}
	default:
		n.cancel(errorOf(c.status, n.name))
	}
	return c.status == _CONCLAVE_OK
}

// A checkedContext asks the clock before it answers. After a pause of the process, the program can
// run before the notice of a loss has arrived.
type checkedContext struct {
	context.Context
	check func() // ends the context if its hold is lost
}

func (c *checkedContext) checked() context.Context {
	if c.Context.Err() == nil {
		c.check()
	}
	return c.Context
}

func (c *checkedContext) Done() <-chan struct{} { return c.checked().Done() }
func (c *checkedContext) Err() error            { return c.checked().Err() }
func (c *checkedContext) Value(key any) any     { return c.checked().Value(key) } // for context.Cause

// listen makes the dispatcher deliver the completions of the hold.
func (h *Hold) listen() {
	h.notices = &notices{name: h.name, answers: make(mailbox, 1), wanted: make(chan struct{}, 1)}
	h.notices.ctx, h.notices.cancel = context.WithCancelCause(context.Background())
	h.client.d.register(h.id, h.notices)
}

// endNotices ends the context, with the loss as its cause if there is one.
func (h *Hold) endNotices(loss status) {
	h.client.d.unregister(h.id)
	h.notices.cancel(errorOf(loss, h.name))
}

// take fills a new hold with the result of an acquire, or of the opening of a lease.
func (h *Hold) take(ctx context.Context, c *Client, r *request) error {
	if err := admit(ctx, r); err != nil {
		return err
	}
	h.client, h.name, h.id, h.kept = c, r.name, c.d.newID(), r.keepMs != 0
	if r.flags&_CONCLAVE_AGENT_TELL_WANTED != 0 {
		h.listen() // unlike a loss, this notice can't be found out later
	}
	if h.item, h.number = c.d.reuse(h.id, r); h.item == 0 {
		if err := h.await(ctx, r); err != nil {
			c.d.unregister(h.id)
			return err
		}
	}
	c.d.holds.Add(1)
	return nil
}

func (h *Hold) await(ctx context.Context, r *request) (err error) {
	if h.notices == nil {
		h.listen()
	}
	var a *answer
	if h.item, a, err = h.client.d.begin(ctx, h.id, r); err != nil {
		return err
	}
	if a == nil {
		select {
		case a = <-h.notices.answers:
		case <-ctx.Done():
			h.client.d.end(h.item) // it also releases a grant that has just arrived
			return canceled(ctx, h.name)
		}
	}
	h.number = a.token
	if r.operation == _CONCLAVE_AGENT_OPEN_LEASE {
		h.number = a.lease
	}
	return a.errorFor(h.name)
}

// Name returns the name that you have asked for. Of several locks, that is the first.
func (h *Hold) Name() string { return h.name }

// Held reports whether the hold is certainly still yours. It asks the clock each time, and sends no
// packet. So it is right even just after a pause of the process.
func (h *Hold) Held() bool { return h.client.d.check(h.item) == _CONCLAVE_OK }

// Check is like Held, but returns the reason: nil, [ErrLockLost] or [ErrClosed].
func (h *Hold) Check() error { return errorOf(h.client.d.check(h.item), h.name) }

// Remaining returns for how long the hold is certainly yours if no renewal succeeds.
func (h *Hold) Remaining() time.Duration { return h.client.d.remaining(h.item) }

// Context returns a context that ends with the hold. Its [context.Cause] is [ErrLockLost] after a
// loss, [ErrClosed] after the close of the client, and [context.Canceled] after your release. It
// does not depend on the context with which you have waited. Its methods ask the clock, as
// [Hold.Held] does.
func (h *Hold) Context() context.Context {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	if h.notices == nil {
		h.listen()
		if h.released {
			h.endNotices(h.loss)
		} else if loss := h.client.d.check(h.item); loss != _CONCLAVE_OK {
			h.endNotices(loss)
		}
	}
	if h.ctx == nil {
		n, agent, item := h.notices, h.client.d.agent, h.item
		h.ctx = &checkedContext{n.ctx, func() {
			if loss := agent.check(item); loss != _CONCLAVE_OK {
				n.cancel(errorOf(loss, n.name))
			}
		}}
	}
	return h.ctx
}

// Release ends the context of the hold, gives it up, and waits until the cluster has confirmed
// that. It returns [ErrLockLost] if the hold was lost or released before, even if ctx has ended.
// Whatever it returns, the hold has ended: ctx only limits the wait. The release of a kept lock
// does not wait.
func (h *Hold) Release(ctx context.Context) error {
	if isOver, s := h.beginRelease(); isOver {
		return errorOf(s, h.name)
	}
	r := h.request(_CONCLAVE_AGENT_RELEASE)
	_, err := h.client.call(ctx, &r)
	if err != nil {
		h.client.d.end(h.item) // the call may not have started
	}
	return err
}

// beginRelease does all of a release that needs no answer.
func (h *Hold) beginRelease() (isOver bool, s status) {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	if h.released {
		return true, _CONCLAVE_NOT_HOLDER
	}
	d := h.client.d
	h.released = true
	if h.notices != nil {
		s = d.check(h.item)
		h.endNotices(s)
	}
	// After a loss, the program's context has often ended too, and would hide the reason.
	if isOver = h.kept || s != _CONCLAVE_OK; isOver {
		h.loss = d.end(h.item)
	}
	d.holds.Add(-1)
	return isOver, h.loss
}

// request begins a call about the hold.
func (h *Hold) request(operation uint32) request {
	r := newRequest(operation, h.name)
	r.item = h.item
	return r
}

package conclave

import (
	"context"
	"runtime"
)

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

// A mailbox receives the one answer of a call.
type mailbox chan *answer

func (m mailbox) receive(c *completion) bool {
	m <- copyAnswer(c.result)
	return false
}

// admit returns the error of a request that must not start.
func admit(ctx context.Context, r *request) error {
	if r.problem != "" {
		return invalid(r.name, r.problem)
	}
	if ctx.Err() != nil {
		return canceled(ctx, r.name)
	}
	return nil
}

// call runs a request that leaves nothing to hold. It returns an answer even with an error.
func (c *Client) call(ctx context.Context, r *request) (*answer, error) {
	defer runtime.KeepAlive(c)
	if err := admit(ctx, r); err != nil {
		return &answer{step: -1}, err
	}
	id, answers := c.d.newID(), make(mailbox, 1)
	c.d.register(id, answers)
	item, early, err := c.d.begin(ctx, id, r)
	if early != nil {
		c.d.unregister(id)
		return early, early.errorFor(r.name)
	}
	if err == nil {
		select {
		case a := <-answers:
			return a, a.errorFor(r.name)
		case <-ctx.Done():
		}
		if c.d.end(item) != _CONCLAVE_CANCELLED {
			a := <-answers // it is in the agent's queue, and says more than a cancellation
			return a, a.errorFor(r.name)
		}
		err = canceled(ctx, r.name)
	}
	c.d.unregister(id)
	return &answer{step: -1}, err
}

// ask is call for a request whose answer can be "no", which is the status `no` and not an error.
func (c *Client) ask(ctx context.Context, r *request, no status) (a *answer, yes bool, err error) {
	a, err = c.call(ctx, r)
	if a.status == no {
		return a, false, nil
	}
	return a, err == nil, err
}

func (a *answer) errorFor(name string) error {
	if a.err == nil {
		return nil
	}
	a.err.Name = name
	return a.err
}

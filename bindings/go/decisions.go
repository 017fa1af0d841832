package conclave

import "context"

// A Decision is a value that was chosen once, and never changes.
type Decision struct {
	Value    []byte
	Revision uint64
	Ours     bool // this call of Decide has made it
}

// Decide proposes a value of at most 1,024 bytes. The first proposal for a name becomes the
// decision, and every caller gets that one. After [ErrUnknownOutcome], propose again.
func (c *Client) Decide(ctx context.Context, name string, value []byte) (Decision, error) {
	r := newRequest(_CONCLAVE_AGENT_DECIDE, name)
	r.setValue(value)
	a, err := c.call(ctx, &r)
	if err != nil {
		return Decision{}, err
	}
	return Decision{Value: a.value, Revision: a.revision, Ours: a.ours}, nil
}

// Decided reads a decision without proposing a value. It is no error if there is none yet.
func (c *Client) Decided(ctx context.Context, name string) (d Decision, found bool, err error) {
	r := newRequest(_CONCLAVE_AGENT_DECIDED, name)
	a, found, err := c.ask(ctx, &r, _CONCLAVE_NOT_FOUND)
	if !found {
		return Decision{}, false, err
	}
	return Decision{Value: a.value, Revision: a.revision}, true, nil
}

package conclave

import "context"

// A Policy selects the next leader of an election.
type Policy uint32

// The policies.
const (
	// The candidate that has waited longest. This is the default.
	PolicyFIFO Policy = _CONCLAVE_FIFO
	// The highest Priority, and among equals the one that has waited longest.
	PolicyPriority Policy = _CONCLAVE_PRIORITY
	// The same, and a higher priority replaces the leader at once. The old leader may learn of it a
	// little later, so only the tokens tell them apart.
	PolicyPreempt Policy = _CONCLAVE_PREEMPT
)

// A Leadership is an election that you have won. It is also a [Condition], which is true while you
// lead.
type Leadership struct{ Hold }

// Elect waits until this client leads, or until ctx ends. Others can then read the value, which has
// at most 1,024 bytes.
//
// Options: [Wait], [WithPolicy], [Priority], [TTL], [Margin], [Delay], [Note] and [UnderLease].
func (c *Client) Elect(
	ctx context.Context, name string, value []byte, options ...Option,
) (*Leadership, error) {
	r := newRequest(_CONCLAVE_AGENT_ACQUIRE, name)
	r.kind, r.waitMs = _CONCLAVE_LEADERSHIP, _CONCLAVE_WAIT_FOREVER
	r.setValue(value)
	r.apply(options, electOptions)
	leadership := new(Leadership)
	if err := leadership.take(ctx, c, &r); err != nil {
		return nil, err
	}
	return leadership, nil
}

// Token returns the fencing token, which is higher than that of every earlier leader.
func (l *Leadership) Token() uint64 { return l.number }

// Proclaim changes the value that others read.
func (l *Leadership) Proclaim(ctx context.Context, value []byte) error {
	r := l.request(_CONCLAVE_AGENT_PROCLAIM)
	r.setValue(value)
	_, err := l.client.call(ctx, &r)
	return err
}

// Resign lets the next candidate lead. It is [Hold.Release] without a context.
func (l *Leadership) Resign() error { return l.Release(context.Background()) }

// A Leader is the winner of an election, as others see it.
type Leader struct {
	Value []byte
	Token uint64
	Lease uint64

	// Only from an [Observer], with token 0: the cluster has been silent for the client's timeout.
	// The observer goes on, and reports the leader when the cluster answers.
	Unknown bool
}

// Leader returns the present leader. It is no error if nobody leads.
func (c *Client) Leader(ctx context.Context, name string) (leader Leader, found bool, err error) {
	r := newRequest(_CONCLAVE_AGENT_LEADER, name)
	a, found, err := c.ask(ctx, &r, _CONCLAVE_NOT_FOUND)
	if !found {
		return Leader{}, false, err
	}
	return Leader{Value: a.value, Token: a.token, Lease: a.lease}, true, nil
}

// An Observer follows the leader of an election. It outlasts lost packets and failed nodes.
type Observer struct {
	leaders chan Leader
	stream
}

// Observe reports the present leader, and then each change of the leader or its value, until ctx
// ends or you close the observer. It does not wait for the cluster. It takes the option
// [RequireQuorum].
func (c *Client) Observe(ctx context.Context, name string, options ...Option) (*Observer, error) {
	r := newRequest(_CONCLAVE_AGENT_OBSERVE, name)
	r.apply(options, optionRequireQuorum)
	o := &Observer{leaders: make(chan Leader)}
	if err := follow(ctx, c, &r, &o.stream, o.leaders, leaderOf); err != nil {
		return nil, err
	}
	return o, nil
}

func leaderOf(e *Event) Leader {
	unknown := e.What == _CONCLAVE_LEADER_UNKNOWN
	return Leader{Value: e.Value, Token: e.Token, Lease: e.Lease, Unknown: unknown}
}

// Leaders returns the channel of the leaders. The token 0 means that nobody leads, or that the
// leader is Unknown. The channel is closed at the end of the observer: then call Err.
func (o *Observer) Leaders() <-chan Leader { return o.leaders }

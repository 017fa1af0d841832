package conclave

import "context"

// A Lease is renewed until you close it, or until the process ends. Keys and locks with the option
// [UnderLease] end with it. A lock without that option needs none.
type Lease struct{ Hold }

// Lease opens a lease. The name only selects the group, in a cluster that has several: pass one of
// the names that you will use with the lease.
//
// Options: [TTL], [Margin], [Delay] and [Note].
func (c *Client) Lease(ctx context.Context, name string, options ...Option) (*Lease, error) {
	r := newRequest(_CONCLAVE_AGENT_OPEN_LEASE, name)
	r.apply(options, leaseOptions)
	lease := new(Lease)
	if err := lease.take(ctx, c, &r); err != nil {
		return nil, err
	}
	return lease, nil
}

// ID returns the number of the lease in the cluster, as in [Entry] and [Event].
func (l *Lease) ID() uint64 { return l.number }

// Close ends the lease with its keys and locks. It is [Hold.Release] without a context.
func (l *Lease) Close() error { return l.Release(context.Background()) }

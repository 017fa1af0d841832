package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"runtime"
	"time"

	conclave "conclave.example/conclave.git/bindings/go"
)

type hold interface {
	Held() bool
	Context() context.Context
	Release(context.Context) error
}

// remember also reports the loss of the hold. The package has no callbacks, so there is none that
// could throw: a program's reaction to a loss is a goroutine of its own.
func (c *command) remember(h hold) {
	known.Store(c.ID, h)
	context.AfterFunc(h.Context(), func() {
		var loss *conclave.Error
		if errors.As(context.Cause(h.Context()), &loss) {
			write(fields{"notice": "lost", "hold": c.ID, "status": loss.Status})
			time.Sleep(duration(c.SleepMs))
		}
	})
}

func (c *command) reportWanted(lock *conclave.Lock) {
	for {
		select {
		case <-lock.Wanted():
			write(fields{"notice": "wanted", "hold": c.ID})
		case <-lock.Context().Done():
			return
		}
	}
}

func (c *command) lock() (fields, error) {
	take := c.client.Lock
	if c.WaitMs != nil && *c.WaitMs == 0 {
		take, c.WaitMs = c.client.TryLock, nil
	}
	name, options := "", c.options()
	if len(c.Names) > 0 {
		name, options = c.Names[0], append(options, conclave.Also(c.Names[1:]...))
	}
	lock, err := take(c.ctx, name, options...)
	if err != nil {
		return nil, err
	}
	c.remember(lock)
	if c.TellWanted {
		go c.reportWanted(lock)
	}
	return fields{"token": lock.Token()}, nil
}

func (c *command) elect() (fields, error) {
	leadership, err := c.client.Elect(c.ctx, c.Name, c.Value, c.options()...)
	if err != nil {
		return nil, err
	}
	c.remember(leadership)
	return fields{"token": leadership.Token()}, nil
}

func (c *command) lease() (fields, error) {
	lease, err := c.client.Lease(c.ctx, c.Name, c.options()...)
	if err == nil {
		c.remember(lease)
	}
	return nil, err
}

func (c *command) upgrade() (fields, error) {
	lock := find[*conclave.Lock](c.Hold)
	err := lock.Upgrade(c.ctx, c.options()...)
	return fields{"token": lock.Token()}, err
}

// acquireFor cancels the acquire after this time, and returns how long it took. The runtime's
// timers are too coarse for that.
func (c *command) acquireFor(limit time.Duration) (time.Duration, error) {
	ctx, cancel := context.WithCancel(c.ctx)
	began := time.Now()
	go func() {
		for time.Since(began) < limit && ctx.Err() == nil {
			runtime.Gosched()
		}
		cancel()
	}()
	lock, err := c.client.Lock(ctx, c.Name)
	took := time.Since(began)
	cancel()
	if err != nil {
		return took, err
	}
	return took, lock.Unlock()
}

func (c *command) race() (fields, error) {
	var usual time.Duration
	var err error
	for i := 0; i < 2 && err == nil; i++ { // the first one also opens a lease
		usual, err = c.acquireFor(conclave.Forever)
	}
	cancelled, random := 0, rand.New(rand.NewPCG(1, 1))
	for i := 0; i < c.Count && err == nil; i++ {
		limit := time.Duration(random.Int64N(int64(2 * usual)))
		if _, err = c.acquireFor(limit); errors.Is(err, context.Canceled) {
			cancelled, err = cancelled+1, nil
		}
	}
	return fields{"granted": c.Count - cancelled, "cancelled": cancelled}, err
}

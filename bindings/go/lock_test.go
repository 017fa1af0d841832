package conclave_test

import (
	"context"
	"errors"
	"testing"
	"time"

	conclave "conclave.example/conclave.git/bindings/go"
)

var keep = conclave.Keep(conclave.Forever)

// reused returns a kept lock that was taken without the cluster.
func reused(c *conclave.Client, name string, options ...conclave.Option) *conclave.Lock {
	options = append(options, keep)
	must(c.Lock(ctx, name, options...)).Unlock()
	return must(c.Lock(ctx, name, options...))
}

func TestDeadlineEndsTheWaitButNotTheLock(t *testing.T) {
	name := unique("deadline")
	waiting, cancel := context.WithCancel(ctx)
	lock := must(client.Lock(waiting, name, longTTL))
	cancel()
	short, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
	defer cancel()
	other := connect(t)
	expect(t, errorOf(other.Lock(short, name, longTTL)), conclave.ErrCanceled, context.DeadlineExceeded)
	expect(t, errorOf(other.Lock(ctx, name, longTTL, conclave.Wait(-1))), conclave.ErrBusy)
	expect(t, lock.Context().Err(), nil)
	if left := lock.Remaining(); left < 30*time.Minute || left > time.Hour {
		t.Error("of an hour remain", left)
	}
	expect(t, lock.Unlock(), nil)
}

// lateContext ends only when a call has begun to wait, and the grant has arrived.
type lateContext struct {
	context.Context
	end func()
}

// With a near deadline, a call does not wait inside C, where it would just get the grant.
func (c lateContext) Deadline() (time.Time, bool) { return time.Now(), true }

func (c lateContext) Done() <-chan struct{} {
	c.end()
	return c.Context.Done()
}

func TestGrantThatRacesWithTheContextIsReleased(t *testing.T) {
	name := unique("race")
	grants := must(client.Watch(t.Context(), name, conclave.InSpace(conclave.SpaceLock),
		conclave.Start(must(client.Put(ctx, name, nil)).Revision))).Events()
	for canceled := 0; canceled < 3; { // select chooses at random
		inner, cancel := context.WithCancel(ctx)
		lock, err := client.Lock(lateContext{inner, func() {
			if inner.Err() == nil {
				receive(t, grants)
				client.Get(ctx, name)
				cancel()
			}
		}}, name, longTTL)
		if err == nil {
			lock.Unlock()
		} else {
			expect(t, err, context.Canceled)
			canceled++
		}
		if event := receive(t, grants); event.What != conclave.EventReleased {
			t.Fatal(event)
		}
	}
}

func TestContextOfALockHasItsCause(t *testing.T) {
	for _, asksEarly := range []bool{true, false} {
		c := connect(t)
		lease := must(c.Lease(ctx, "any", longTTL))
		released, closed := reused(c, unique("released"), longTTL), reused(c, unique("closed"), longTTL)
		lost := reused(c, unique("lost"), conclave.UnderLease(lease))
		unlocked := reused(c, unique("lost and unlocked"), conclave.UnderLease(lease))
		for _, lock := range []*conclave.Lock{released, closed, lost, unlocked} {
			if asksEarly {
				expect(t, lock.Context().Err(), nil)
			}
		}
		expect(t, released.Unlock(), nil)
		expect(t, causeOf(t, released.Context()), context.Canceled)
		expect(t, lease.Close(), nil)
		expect(t, causeOf(t, lease.Context()), context.Canceled)
		expect(t, lost.Check(), conclave.ErrLockLost)
		expect(t, causeOf(t, lost.Context()), conclave.ErrLockLost)
		expect(t, unlocked.Unlock(), conclave.ErrLockLost)
		expect(t, causeOf(t, unlocked.Context()), conclave.ErrLockLost)
		c.Close()
		expect(t, causeOf(t, closed.Context()), conclave.ErrClosed)
	}
}

func TestReleaseWithAnEndedContextStillReleases(t *testing.T) {
	name := unique("release")
	ended, cancel := context.WithCancel(ctx)
	cancel()
	expect(t, must(client.Lock(ctx, name, longTTL)).Release(ended), conclave.ErrCanceled)
	expect(t, must(connect(t).Lock(ctx, name, conclave.Wait(waitLimit))).Unlock(), nil)
}

func TestReleaseWithAnEndedContextReportsALoss(t *testing.T) {
	lease := must(client.Lease(ctx, "any", longTTL))
	lock := must(client.Lock(ctx, unique("lost"), conclave.UnderLease(lease)))
	expect(t, lease.Close(), nil)
	receive(t, lock.Context().Done())
	expect(t, lock.Release(lock.Context()), conclave.ErrLockLost)
}

func TestKeptLockAllocatesOnlyItself(t *testing.T) {
	c, name := connect(t), unique("kept")
	allocations := testing.AllocsPerRun(1000, func() {
		must(c.Lock(ctx, name, conclave.Keep(time.Hour), conclave.TTL(time.Hour))).Unlock()
	})
	if allocations > 1 {
		t.Error(allocations, "allocations")
	}
}

func TestReusedLockHearsThatItIsWanted(t *testing.T) {
	name := unique("wanted")
	lock := reused(connect(t), name, longTTL, conclave.TellWanted())
	expect(t, errorOf(client.TryLock(ctx, name)), conclave.ErrBusy)
	receive(t, lock.Wanted())
}

func TestCanceledUpgradeLeavesAValidToken(t *testing.T) {
	name := unique("upgrade")
	lock := must(client.Lock(ctx, name, longTTL, conclave.Shared()))
	other := must(connect(t).Lock(ctx, name, longTTL, conclave.Shared()))
	short, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
	defer cancel()
	expect(t, lock.Upgrade(short), context.DeadlineExceeded)
	expect(t, other.Unlock(), nil)
	eventually(t, "a valid token", func() bool {
		return must(client.CheckToken(ctx, name, lock.Token()))
	})
	expect(t, lock.Unlock(), nil)
}

func TestWithLockGivesBackAfterAFailure(t *testing.T) {
	name, failure := unique("with"), errors.New("the work has failed")
	tokenAfter := func(work func() error, expected error) (token uint64) {
		defer func() {
			if value := recover(); value != nil && value != failure {
				panic(value)
			}
		}()
		expect(t, client.WithLock(ctx, name, func(_ context.Context, lock *conclave.Lock) error {
			token = lock.Token()
			return work()
		}, longTTL, keep), expected)
		return token
	}
	succeed := func() error { return nil }
	first := tokenAfter(succeed, nil)
	failed := tokenAfter(func() error { return failure }, failure)
	panicked := tokenAfter(func() error { panic(failure) }, errors.New("the panic must go on"))
	if last := tokenAfter(succeed, nil); first != failed || failed >= panicked || panicked >= last {
		t.Error("tokens:", first, failed, panicked, last)
	}
}

func TestWithLockEndsTheWorkAfterALoss(t *testing.T) {
	lease := must(client.Lease(ctx, "any", longTTL))
	err := client.WithLock(ctx, unique("loss"), func(ctx context.Context, _ *conclave.Lock) error {
		lease.Close()
		expect(t, causeOf(t, ctx), conclave.ErrLockLost)
		return nil
	}, conclave.UnderLease(lease))
	expect(t, err, conclave.ErrLockLost)
}

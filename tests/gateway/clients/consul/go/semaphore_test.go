package consul

import (
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"
)

func newSemaphore(t *testing.T, gateway int, options api.SemaphoreOptions) *api.Semaphore {
	options.Prefix, options.Limit = t.Name()+"/", 2
	return must(client(gateway).SemaphoreOpts(&options))
}

func TestSemaphorePassesASlotToTheWaiter(t *testing.T) {
	t.Parallel()
	first, second := newSemaphore(t, 0, api.SemaphoreOptions{}), newSemaphore(t, 1, api.SemaphoreOptions{})
	third := newSemaphore(t, 1, api.SemaphoreOptions{SemaphoreWaitTime: time.Hour})
	lost := hold(t, first.Acquire)
	hold(t, second.Acquire)
	granted := contend(third.Acquire)
	never(t, "three holders", granted, time.Second)
	expect(t, first.Release(), nil)
	await(t, "the first holder's channel", lost)
	await(t, "the third holder", granted)
	expect(t, first.Destroy(), api.ErrSemaphoreInUse)
	expect(t, second.Release(), nil)
	expect(t, third.Release(), nil)
	expect(t, first.Destroy(), nil)
	if keys, _, err := client(1).KV().Keys(t.Name()+"/", "", nil); len(must(keys, err)) != 0 {
		t.Fatalf("these keys have stayed: %v", keys)
	}
}

func TestSemaphoreKeepsItsLimit(t *testing.T) {
	t.Parallel()
	compete(t, 2, func(number int) (acquire, func() error) {
		semaphore := newSemaphore(t, number, api.SemaphoreOptions{})
		return semaphore.Acquire, semaphore.Release
	})
}

func TestSemaphoreTryOnceGivesUp(t *testing.T) {
	t.Parallel()
	hold(t, newSemaphore(t, 0, api.SemaphoreOptions{}).Acquire)
	hold(t, newSemaphore(t, 0, api.SemaphoreOptions{}).Acquire)
	once := newSemaphore(t, 1, api.SemaphoreOptions{SemaphoreTryOnce: true, SemaphoreWaitTime: time.Second})
	if must(once.Acquire(nil)) != nil {
		t.Fatal("three holders")
	}
}

func TestSemaphoreSlotEndsWithItsSession(t *testing.T) {
	t.Parallel()
	session := newSession(api.SessionEntry{Behavior: api.SessionBehaviorDelete})
	lost := hold(t, newSemaphore(t, 0, api.SemaphoreOptions{Session: session}).Acquire)
	kept := hold(t, newSemaphore(t, 0, api.SemaphoreOptions{}).Acquire)
	granted := contend(newSemaphore(t, 1, api.SemaphoreOptions{SemaphoreWaitTime: time.Hour}).Acquire)
	never(t, "three holders", granted, time.Second)
	must(client(1).Session().Destroy(session, nil))
	await(t, "the holder to hear of it", lost)
	await(t, "the waiter", granted)
	never(t, "the other holder has lost its slot", kept, time.Second)
}

// The package tells them apart by the entry's flags, which need all 64 bits.
func TestSemaphoreConflictsWithOtherUses(t *testing.T) {
	t.Parallel()
	hold(t, newSemaphore(t, 0, api.SemaphoreOptions{}).Acquire)
	_, err := must(client(1).LockKey(t.Name() + "/" + api.DefaultSemaphoreKey)).Lock(nil)
	expect(t, err, api.ErrLockConflict)
	_, err = must(client(1).SemaphorePrefix(t.Name(), 3)).Acquire(nil)
	if err == nil || !strings.Contains(err.Error(), "limit conflict") {
		t.Fatalf("another limit gives the error %v", err)
	}
}

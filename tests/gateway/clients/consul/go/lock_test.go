package consul

import (
	"testing"
	"time"

	"github.com/hashicorp/consul/api"
)

func newLock(t *testing.T, gateway int, options api.LockOptions) *api.Lock {
	options.Key = t.Name()
	return must(client(gateway).LockOpts(&options))
}

func TestLockPassesToTheWaiter(t *testing.T) {
	t.Parallel()
	first := newLock(t, 0, api.LockOptions{Value: []byte("first")})
	second := newLock(t, 1, api.LockOptions{Value: []byte("second"), LockWaitTime: time.Hour})
	lost := hold(t, first.Lock)
	granted := contend(second.Lock)
	never(t, "two holders", granted, time.Second)
	expect(t, first.Unlock(), nil)
	await(t, "the first holder's channel", lost)
	await(t, "the second holder", granted)
	if pair := entry(t.Name()); string(pair.Value) != "second" || pair.LockIndex != 2 || pair.Flags != api.LockFlagValue {
		t.Fatalf("the entry is %+v", pair)
	}
	expect(t, first.Destroy(), api.ErrLockInUse)
	expect(t, second.Unlock(), nil)
	expect(t, first.Destroy(), nil)
	if entry(t.Name()) != nil {
		t.Fatal("the entry has stayed")
	}
}

func TestLockExcludes(t *testing.T) {
	t.Parallel()
	compete(t, 1, func(number int) (acquire, func() error) {
		lock := newLock(t, number, api.LockOptions{})
		return lock.Lock, lock.Unlock
	})
}

func TestLockTryOnceGivesUp(t *testing.T) {
	t.Parallel()
	hold(t, newLock(t, 0, api.LockOptions{}).Lock)
	if must(newLock(t, 1, api.LockOptions{LockTryOnce: true, LockWaitTime: time.Second}).Lock(nil)) != nil {
		t.Fatal("two holders")
	}
}

func TestLockIsReclaimedWithItsSession(t *testing.T) {
	t.Parallel()
	options := api.LockOptions{Session: newSession(api.SessionEntry{})}
	lost := hold(t, newLock(t, 0, options).Lock)
	again := newLock(t, 1, options)
	hold(t, again.Lock)
	expect(t, again.Unlock(), nil)
	await(t, "the first channel", lost)
}

func TestLockIsLostWithItsKey(t *testing.T) {
	t.Parallel()
	lost := hold(t, newLock(t, 0, api.LockOptions{}).Lock)
	must(client(1).KV().Delete(t.Name(), nil))
	await(t, "the holder to hear of it", lost)
}

// The waiter tries again every 5 s, so the delay is longer than that.
func TestLockDelayFollowsADestroyedSession(t *testing.T) {
	t.Parallel()
	const delay = 7 * time.Second
	lost := hold(t, newLock(t, 0, api.LockOptions{LockDelay: delay}).Lock)
	granted := contend(newLock(t, 1, api.LockOptions{}).Lock)
	start := time.Now()
	must(client(1).Session().Destroy(entry(t.Name()).Session, nil))
	await(t, "the holder to hear of it", lost)
	await(t, "the waiter", granted)
	if took := time.Since(start); took < delay {
		t.Fatalf("the waiter got the lock after %v", took)
	}
}

func TestLockEndsAfterTwiceItsTTL(t *testing.T) {
	t.Parallel()
	start := time.Now()
	session := newSession(api.SessionEntry{TTL: "10s", Behavior: api.SessionBehaviorDelete})
	await(t, "the session to end", hold(t, newLock(t, 1, api.LockOptions{Session: session}).Lock))
	if took := time.Since(start); took < 20*time.Second {
		t.Fatalf("the session has ended after %v", took)
	}
	if entry(t.Name()) != nil {
		t.Fatal("the entry has stayed")
	}
}

func TestLockIsRenewed(t *testing.T) {
	t.Parallel()
	lost := hold(t, newLock(t, 0, api.LockOptions{SessionTTL: "10s"}).Lock)
	never(t, "the lock was lost", lost, 25*time.Second)
}

func TestLockGuardsATransaction(t *testing.T) {
	t.Parallel()
	session := newSession(api.SessionEntry{})
	lock := newLock(t, 0, api.LockOptions{Session: session})
	write := func(value string) bool {
		done, _, _, err := client(1).Txn().Txn(api.TxnOps{
			{KV: &api.KVTxnOp{Verb: api.KVCheckSession, Key: t.Name(), Session: session}},
			{KV: &api.KVTxnOp{Verb: api.KVSet, Key: t.Name() + "/data", Value: []byte(value)}},
		}, nil)
		return must(done, err)
	}
	hold(t, lock.Lock)
	if !write("held") {
		t.Fatal("the holder cannot write")
	}
	expect(t, lock.Unlock(), nil)
	if write("late") || string(entry(t.Name()+"/data").Value) != "held" {
		t.Fatal("the former holder can write")
	}
}

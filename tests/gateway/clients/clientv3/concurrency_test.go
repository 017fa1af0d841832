package clientv3_test

import (
	"errors"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"go.etcd.io/etcd/client/v3/concurrency"
	recipe "go.etcd.io/etcd/client/v3/experimental/recipes"
)

func newSession(t *testing.T) *concurrency.Session {
	client, _ := connect(t)
	return must(concurrency.NewSession(client))
}

// together runs a function for each of five clients at the same time.
func together(t *testing.T, work func(*concurrency.Session)) {
	var group sync.WaitGroup
	for range 5 {
		session := newSession(t)
		group.Go(func() { work(session) })
	}
	group.Wait()
}

func TestMutexExcludes(t *testing.T) {
	var holders, newest atomic.Int64
	together(t, func(session *concurrency.Session) {
		mutex := concurrency.NewMutex(session, t.Name())
		for range 40 {
			check(mutex.Lock(t.Context()))
			alone := holders.Add(1) == 1
			token := must(session.Client().Get(t.Context(), mutex.Key())).Kvs[0].CreateRevision
			if rising := newest.Swap(token) < token; !alone || !rising {
				t.Errorf("the only holder: %v; its revision has risen: %v", alone, rising)
			}
			holders.Add(-1)
			check(mutex.Unlock(t.Context()))
		}
	})
}

func TestMutexEndsWithItsSession(t *testing.T) {
	session := newSession(t)
	first, second := concurrency.NewMutex(session, t.Name()), concurrency.NewMutex(newSession(t), t.Name())
	check(first.Lock(t.Context()))
	equal(t, errors.Is(second.TryLock(t.Context()), concurrency.ErrLocked), true)
	go session.Close()
	check(second.Lock(t.Context()))
	client, ctx := connect(t)
	equal(t, must(client.Txn(ctx).If(first.IsOwner()).Commit()).Succeeded, false)
	equal(t, must(client.Txn(ctx).If(second.IsOwner()).Commit()).Succeeded, true)
}

func TestElection(t *testing.T) {
	ctx := t.Context()
	first, second := concurrency.NewElection(newSession(t), t.Name()), concurrency.NewElection(newSession(t), t.Name())
	leaders := concurrency.NewElection(newSession(t), t.Name()).Observe(ctx)
	check(first.Campaign(ctx, "first"))
	equal(t, string((<-leaders).Kvs[0].Value), "first")
	elected := make(chan error)
	go func() { elected <- second.Campaign(ctx, "second") }()
	check(first.Proclaim(ctx, "still first"))
	equal(t, string((<-leaders).Kvs[0].Value), "still first")
	check(first.Resign(ctx))
	check(<-elected)
	equal(t, string((<-leaders).Kvs[0].Value), "second")
}

func TestSTMLosesNoUpdate(t *testing.T) {
	for _, level := range []concurrency.Isolation{concurrency.SerializableSnapshot, concurrency.Serializable,
		concurrency.RepeatableReads} {
		keys := []string{t.Name() + strconv.Itoa(int(level)) + "a", t.Name() + strconv.Itoa(int(level)) + "b"}
		together(t, func(session *concurrency.Session) {
			for range 20 {
				must(concurrency.NewSTM(session.Client(), func(stm concurrency.STM) error {
					for _, key := range keys {
						stm.Put(key, stm.Get(key)+"x")
					}
					return nil
				}, concurrency.WithIsolation(level)))
			}
		})
		client, ctx := connect(t)
		equal(t, len(value(ctx, client, keys[0])), 100)
		equal(t, len(value(ctx, client, keys[1])), 100)
	}
}

func TestQueueDeliversOnce(t *testing.T) {
	var delivered sync.Map
	var next atomic.Int64
	together(t, func(session *concurrency.Session) {
		queue := recipe.NewQueue(session.Client(), t.Name())
		for range 20 {
			check(queue.Enqueue(strconv.FormatInt(next.Add(1), 10)))
			if _, twice := delivered.LoadOrStore(must(queue.Dequeue()), true); twice {
				t.Error("an item was delivered twice")
			}
		}
	})
}

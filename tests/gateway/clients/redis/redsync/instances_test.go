// Tests redsync with one instance of a gateway, and with three.
package redsync

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/go-redsync/redsync/v4"
	pools "github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
)

var ctx = context.Background()

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Error(err)
	}
}

func connect(t *testing.T, instances int) ([]*redis.Client, *redsync.Redsync) {
	var clients []*redis.Client
	var all []pools.Pool
	for i := range instances {
		client := redis.NewClient(&redis.Options{Addr: fmt.Sprint("127.0.0.1:", 6379+i)})
		t.Cleanup(func() { client.Close() })
		clients = append(clients, client)
		all = append(all, goredis.NewPool(client))
	}
	return clients, redsync.New(all...)
}

// Two holders at the same time would lose an increment.
func TestExclusion(t *testing.T) {
	const workers, rounds = 4, 25
	for _, instances := range []int{1, 3} {
		t.Run(fmt.Sprint(instances), func(t *testing.T) {
			clients, locks := connect(t, instances)
			counter := t.Name() + "/counter"
			check(t, clients[0].Set(ctx, counter, 0, 0).Err())
			var group sync.WaitGroup
			for range workers {
				group.Go(func() {
					mutex := locks.NewMutex(t.Name(), redsync.WithExpiry(time.Minute), redsync.WithTries(1000))
					for range rounds {
						check(t, mutex.Lock())
						count, err := clients[0].Get(ctx, counter).Int()
						check(t, err)
						_, err = mutex.Extend()
						check(t, err)
						check(t, clients[0].Set(ctx, counter, count+1, 0).Err())
						_, err = mutex.Unlock()
						check(t, err)
					}
				})
			}
			group.Wait()
			if count, _ := clients[0].Get(ctx, counter).Int(); count != workers*rounds {
				t.Errorf("the counter is %d, not %d", count, workers*rounds)
			}
		})
	}
}

func TestMajorityOfInstances(t *testing.T) {
	clients, locks := connect(t, 3)
	mutex := locks.NewMutex(t.Name(), redsync.WithExpiry(time.Minute))
	check(t, clients[0].Set(ctx, t.Name(), "other", 0).Err())
	check(t, mutex.TryLock())
	if released, err := mutex.Unlock(); !released {
		t.Fatal(err)
	}
	check(t, clients[1].Set(ctx, t.Name(), "other", 0).Err())
	if mutex.TryLock() == nil {
		t.Error("one of three instances has granted the lock")
	}
}

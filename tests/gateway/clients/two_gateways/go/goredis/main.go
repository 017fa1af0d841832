// go-redis as a client of Sentinel, with a mutex of redsync, and a subscription.
package main

import (
	"context"
	"time"

	. "conclave/tests/gateway/clients/two_gateways/holder"
	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
)

func main() {
	ctx := context.Background()
	client := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: Addresses, TLSConfig: TLS()})
	subscription := client.Subscribe(ctx, "news")
	Must(subscription.Receive(ctx))
	go func() {
		for message := range subscription.Channel() {
			Say("saw " + message.Payload)
		}
	}()
	mutex := redsync.New(goredis.NewPool(client)).NewMutex("lock", redsync.WithExpiry(time.Duration(TTL)*time.Second))
	Say("waiting")
	for mutex.Lock() != nil {
	}
	Hold(ctx, func(key string) error {
		if _, err := mutex.Extend(); err != nil {
			return err
		}
		if err := client.Set(ctx, key, 1, 0).Err(); err != nil {
			return err
		}
		return client.Publish(ctx, "news", key).Err()
	})
	Must(mutex.Unlock()) // fails if the lock is lost
}

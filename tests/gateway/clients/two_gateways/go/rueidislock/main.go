// rueidislock with its defaults, as a client of Sentinel.
package main

import (
	"context"
	"time"

	. "conclave/tests/gateway/clients/two_gateways/holder"
	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidislock"
)

// After an attempt that has timed out, WithContext waits for a change of its keys, also if they are free.
func acquire(locker rueidislock.Locker) (context.Context, context.CancelFunc) {
	for {
		ctx, cancel := context.WithCancel(context.Background())
		timer := time.AfterFunc(2*time.Second, cancel)
		if lock, release, err := locker.WithContext(ctx, "lock"); err == nil && timer.Stop() {
			return lock, release
		}
	}
}

func main() {
	locker := Must(rueidislock.NewLocker(rueidislock.LockerOption{ClientOption: rueidis.ClientOption{
		InitAddress: Addresses, TLSConfig: TLS(), Sentinel: rueidis.SentinelOption{MasterSet: "mymaster", TLSConfig: TLS()}}}))
	client := locker.Client()
	Say("waiting")
	lock, release := acquire(locker)
	Hold(lock, func(key string) error { return client.Do(lock, client.B().Set().Key(key).Value("1").Build()).Error() })
	release()
}

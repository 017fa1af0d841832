// The first release of clientv3 3.5, with a session, a mutex and a watch. It sends an odd :authority.
package main

import (
	"context"

	. "conclave/tests/gateway/clients/two_gateways/holder"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

func main() {
	ctx, lose := context.WithCancel(context.Background())
	client := Must(clientv3.New(clientv3.Config{Endpoints: Addresses, TLS: TLS()}))
	session := Must(concurrency.NewSession(client, concurrency.WithTTL(TTL)))
	go func() {
		<-session.Done()
		lose()
	}()
	watch := client.Watch(ctx, "data/", clientv3.WithPrefix())
	go func() {
		for response := range watch {
			for _, event := range response.Events {
				Say("saw " + string(event.Kv.Key))
			}
		}
	}()
	Say("waiting")
	Check(concurrency.NewMutex(session, "lock").Lock(ctx))
	Hold(ctx, func(key string) error {
		_, err := client.Put(ctx, key, "1")
		return err
	})
	Check(session.Close()) // fails if the lease has ended
}

//go:build ignore

// The driver for etcd and its gateway, and their helper. bench/peers/etcd/go.mod has its modules.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const (
	stepsMax = 100 // of a transaction
	inFlight = 31  // as in `conclave shell --fail-at-end`
)

type driver struct {
	*etcd.Client
	session *concurrency.Session
}

func connect() driver {
	client := must(etcd.NewFromURL(os.Getenv("CONCLAVE_ENDPOINTS")))
	return driver{client, must(concurrency.NewSession(client))}
}

func (d driver) commit(conditions []etcd.Cmp, ops ...etcd.Op) {
	expect(must(d.Txn(ctx).If(conditions...).Then(ops...).Commit()).Succeeded, "true conditions")
}

func (d driver) putMany(prefix string, first, count int, value string) {
	var puts []etcd.Op
	for i := range count {
		puts = append(puts, etcd.OpPut(fmt.Sprint(prefix, first+i), value))
	}
	d.commit(nil, puts...)
}

func (d driver) load(count, writers int) {
	var group sync.WaitGroup
	for first := range writers {
		group.Go(func() {
			for i := first; i < count; i += writers {
				must(d.Put(ctx, fmt.Sprint("script/", i), small))
			}
		})
	}
	group.Wait()
}

// watch returns a function that waits for an event, and one that ends the watch.
func (d driver) watch(key string) (func(), context.CancelFunc) {
	watching, cancel := context.WithCancel(ctx)
	changes := d.Watch(watching, key, etcd.WithCreatedNotify())
	<-changes
	return func() { expect(len((<-changes).Events) == 1, "an event") }, cancel
}

func (d driver) hold() int64 {
	mutex := concurrency.NewMutex(d.session, "held")
	check(mutex.Lock(ctx))
	next, cancel := d.watch(mutex.Key())
	defer cancel()
	fmt.Println(0)
	next()
	return time.Now().UnixNano()
}

func (d driver) help(r request) int64 {
	began := time.Now().UnixNano()
	if r.operation == "force" {
		must(d.Delete(ctx, "held/", etcd.WithPrefix()))
		return began
	}
	for first := 0; first < listedKeys; first += stepsMax {
		d.putMany(r.prefix(), first, stepsMax, strings.Repeat("v", r.size))
	}
	return 0
}

func (d driver) serve(r request) int64 {
	value := strings.Repeat("v", r.size)
	revision := func() int64 { return must(d.Get(ctx, "key")).Kvs[0].ModRevision }
	switch r.operation {
	case "force", "fill":
		return d.help(r)
	case "hold":
		return d.hold()
	case "fence":
		var fences []etcd.Cmp
		for i := range r.size {
			fences = append(fences, etcd.Compare(etcd.CreateRevision(fmt.Sprint("list/16/", i)), ">", 0))
		}
		return r.median(func() { d.commit(fences, etcd.OpPut("key", small)) })
	case "lock":
		mutex := concurrency.NewMutex(d.session, "lock")
		return r.median(func() {
			check(mutex.Lock(ctx))
			check(mutex.Unlock(ctx))
		})
	case "put":
		return r.median(func() { must(d.Put(ctx, "key", value)) })
	case "get":
		return r.median(func() { revision() })
	case "cas":
		return r.median(func() {
			d.commit([]etcd.Cmp{etcd.Compare(etcd.ModRevision("key"), "=", revision())}, etcd.OpPut("key", value))
		})
	case "txn":
		return r.median(func() { d.putMany("txn/", 0, r.size, small) })
	case "list":
		return r.median(func() { expect(len(must(d.Get(ctx, r.prefix(), etcd.WithPrefix())).Kvs) == listedKeys, "all keys") })
	case "delete":
		return r.median(func() { must(d.Delete(ctx, r.prefix(), etcd.WithPrefix())) })
	case "watch":
		next, cancel := d.watch("watched")
		defer cancel()
		return r.median(func() {
			must(d.Put(ctx, "watched", small))
			next()
		})
	case "renew":
		return r.median(func() { must(d.KeepAliveOnce(ctx, d.session.Lease())) })
	case "script":
		return r.median(func() { d.load(r.size, 1) })
	case "bulk":
		return r.median(func() { d.load(r.size, inFlight) })
	}
	return -1
}

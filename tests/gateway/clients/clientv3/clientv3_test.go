// Package clientv3_test uses Go's clientv3 and its package concurrency with the server at $ETCDCTL_ENDPOINTS.
// Their own tests start an etcd inside the process, and so cannot be used.
package clientv3_test

import (
	"context"
	"errors"
	"os"
	"strconv"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/leasing"
	"go.etcd.io/etcd/client/v3/mirror"
	"go.etcd.io/etcd/client/v3/namespace"
)

// must and check panic, because they are also called outside the goroutine of a test.
func must[T any](result T, err error) T {
	check(err)
	return result
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func equal[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func connect(t *testing.T) (*clientv3.Client, context.Context) {
	client := must(clientv3.New(clientv3.Config{Endpoints: []string{os.Getenv("ETCDCTL_ENDPOINTS")}}))
	t.Cleanup(func() { client.Close() })
	return client, clientv3.WithRequireLeader(t.Context())
}

func value(ctx context.Context, kv clientv3.KV, key string) string {
	return string(must(kv.Get(ctx, key)).Kvs[0].Value)
}

func TestEndpointsFromMemberList(t *testing.T) {
	client, ctx := connect(t)
	check(client.Sync(ctx))
	status := must(client.Status(ctx, client.Endpoints()[0]))
	equal(t, status.Leader != 0, true)
	must(client.Put(ctx, t.Name(), "x"))
}

func TestErrorsAreRecognized(t *testing.T) {
	client, ctx := connect(t)
	_, err := client.Put(ctx, t.Name(), "", clientv3.WithLease(12345))
	equal(t, errors.Is(err, rpctypes.ErrLeaseNotFound), true)
	first := must(client.Put(ctx, t.Name(), "1")).Header.Revision
	second := must(client.Put(ctx, t.Name(), "2")).Header.Revision
	must(client.Compact(ctx, second))
	_, err = client.Get(ctx, t.Name(), clientv3.WithRev(first))
	equal(t, errors.Is(err, rpctypes.ErrCompacted), true)
	response := <-client.Watch(ctx, t.Name(), clientv3.WithRev(first))
	equal(t, response.CompactRevision, second)
}

func TestLeaseExpiresUnlessRenewed(t *testing.T) {
	client, ctx := connect(t)
	kept, left := must(client.Grant(ctx, 4)), must(client.Grant(ctx, 5))
	must(client.KeepAlive(ctx, kept.ID))
	must(client.Put(ctx, "kept", "x", clientv3.WithLease(kept.ID)))
	put := must(client.Put(ctx, "left", "x", clientv3.WithLease(left.ID)))
	response := <-client.Watch(ctx, "left", clientv3.WithRev(put.Header.Revision+1))
	equal(t, response.Events[0].Type, clientv3.EventTypeDelete)
	equal(t, must(client.TimeToLive(ctx, left.ID)).TTL, -1)
	equal(t, value(ctx, client, "kept"), "x")
}

func TestShortestLease(t *testing.T) {
	client, ctx := connect(t)
	equal(t, must(client.Grant(ctx, 0)).TTL > 0, true)
}

func TestThousandWatchersOnOneStream(t *testing.T) {
	client, ctx := connect(t)
	var watches []clientv3.WatchChan
	for range 1000 {
		watches = append(watches, client.Watch(ctx, t.Name()))
	}
	revision := must(client.Put(ctx, t.Name(), "x")).Header.Revision
	for _, watch := range watches {
		equal(t, (<-watch).Events[0].Kv.ModRevision, revision)
	}
}

func TestFragmentsAreJoined(t *testing.T) {
	client, ctx := connect(t)
	for i := range 5 {
		must(client.Put(ctx, t.Name()+strconv.Itoa(i), string(make([]byte, 1<<20))))
	}
	watch := client.Watch(ctx, t.Name(), clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithFragment())
	must(client.Delete(ctx, t.Name(), clientv3.WithPrefix()))
	equal(t, len((<-watch).Events), 5)
}

func TestProgressOfOtherKeys(t *testing.T) {
	client, ctx := connect(t)
	watch := client.Watch(ctx, t.Name())
	revision := must(client.Put(ctx, "other", "x")).Header.Revision
	for reached := int64(0); reached < revision; {
		check(client.RequestProgress(ctx))
		select {
		case response := <-watch:
			equal(t, response.IsProgressNotify(), true)
			reached = response.Header.Revision
		case <-time.After(time.Second):
		}
	}
}

func TestMirrorReadsPagesOfOneRevision(t *testing.T) {
	client, ctx := connect(t)
	inside := namespace.NewKV(client, t.Name())
	for i := range 2500 {
		must(inside.Put(ctx, strconv.Itoa(i), "old"))
	}
	syncer := mirror.NewSyncer(client, t.Name(), 0)
	pages, failures := syncer.SyncBase(ctx)
	must(inside.Put(ctx, "999", "new"))
	count := 0
	for page := range pages {
		for _, kv := range page.Kvs {
			equal(t, string(kv.Value), "old")
			count++
		}
	}
	check(<-failures)
	equal(t, count, 2500)
	equal(t, string((<-syncer.SyncUpdates(ctx)).Events[0].Kv.Value), "new")
}

func TestLeasingCacheIsInvalidated(t *testing.T) {
	client, ctx := connect(t)
	var caches [2]clientv3.KV
	for i := range caches {
		cache, closeCache, err := leasing.NewKV(client, "owners/")
		check(err)
		defer closeCache()
		caches[i] = cache
	}
	for i := range 10 {
		must(caches[i%2].Put(ctx, t.Name(), strconv.Itoa(i)))
		equal(t, value(ctx, caches[1-i%2], t.Name()), strconv.Itoa(i))
	}
}

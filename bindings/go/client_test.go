package conclave_test

import (
	"context"
	"errors"
	"net"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	conclave "conclave.example/conclave.git/bindings/go"
)

func TestContextEndsConnect(t *testing.T) {
	silent := must(net.ListenPacket("udp", "127.0.0.1:0"))
	defer silent.Close()
	waiting, cancel := context.WithCancel(ctx)
	go func() {
		silent.ReadFrom(make([]byte, 1))
		cancel()
	}()
	config := conclave.Config{Endpoints: []string{silent.LocalAddr().String()}, Timeout: time.Hour}
	expect(t, errorOf(conclave.Connect(waiting, config)), conclave.ErrCanceled, context.Canceled)
}

func TestDroppedClientEndsItsThreads(t *testing.T) {
	before, goroutines := threads(), runtime.NumGoroutine()
	dropped := must(conclave.Connect(ctx, conclave.Config{Timeout: waitLimit}))
	expect(t, must(dropped.Lock(ctx, unique("dropped"), longTTL)).Unlock(), nil)
	must(dropped.Watch(ctx, "key")).Close()
	if newClients(before) != 1 {
		t.Fatal("the test does not see the library's thread")
	}
	runtime.KeepAlive(dropped)
	eventually(t, "the end of the client", func() bool {
		runtime.GC()
		return newClients(before) == 0 && runtime.NumGoroutine() <= goroutines
	})
}

func TestDroppedClientKeepsItsLockAndItsWatch(t *testing.T) {
	name, before := unique("for ever"), threads()
	holder := must(conclave.Connect(ctx, conclave.Config{Timeout: waitLimit}))
	must(holder.Lock(ctx, name, longTTL, conclave.Keep(time.Hour))).Unlock()
	must(holder.Lock(ctx, name, longTTL, conclave.Keep(time.Hour))) // no table points to this one
	watcher := must(conclave.Connect(ctx, conclave.Config{Timeout: waitLimit}))
	events := must(watcher.Watch(t.Context(), name, conclave.Present())).Events()
	collect()
	must(client.Put(ctx, name, nil))
	if event := receive(t, events); event.Name != name {
		t.Error("the watch has ended")
	}
	if open := newClients(before); open != 2 {
		t.Errorf("%d of the 2 clients are open", open)
	}
}

func TestWaitsTakeNoThreads(t *testing.T) {
	const waiters = 300
	c, name := connect(t), unique("crowd")
	lock := must(c.Lock(ctx, name, longTTL))
	var all sync.WaitGroup
	inside := 0 // only the lock guards it
	for range waiters {
		all.Add(1)
		ready := make(chan bool)
		go func() {
			defer all.Done()
			close(ready)
			next := must(c.Lock(ctx, name, longTTL))
			inside++
			next.Unlock()
		}()
		<-ready
		c.Get(ctx, name) // so few goroutines enter C at the same time
	}
	if count := len(threads()); count > waiters/2+runtime.GOMAXPROCS(0) {
		t.Errorf("%d threads for %d waiters", count, waiters)
	}
	expect(t, lock.Unlock(), nil)
	all.Wait()
	if inside != waiters {
		t.Errorf("%d of %d were inside", inside, waiters)
	}
}

func TestBadInputIsAnError(t *testing.T) {
	name := unique("bad")
	lock, foreign := must(client.Lock(ctx, name, longTTL)), must(connect(t).Lock(ctx, name+"2"))
	defer lock.Unlock()
	var none *conclave.Lock
	lockWith := func(o ...conclave.Option) error { return errorOf(client.TryLock(ctx, name, o...)) }
	putWith := func(o ...conclave.Option) error { return errorOf(client.Put(ctx, name, nil, o...)) }
	commit := func(op conclave.Op, c ...conclave.Condition) error {
		return errorOf(client.Commit(ctx, c, op))
	}
	put := conclave.OpPut(name, nil)
	for what, err := range map[string]error{
		"negative timeout":    errorOf(conclave.Connect(ctx, conclave.Config{Timeout: -1})),
		"negative watchdog":   errorOf(conclave.Connect(ctx, conclave.Config{Watchdog: -1})),
		"short watchdog":      errorOf(conclave.Connect(ctx, conclave.Config{Watchdog: 1})),
		"limits":              errorOf(conclave.Connect(ctx, conclave.Config{Waits: 1 << 31})),
		"negative keep":       lockWith(conclave.Keep(-1)),
		"endless TTL":         lockWith(conclave.TTL(conclave.Forever)),
		"nearly endless keep": lockWith(conclave.Keep(conclave.Forever - 1)),
		"negative permits":    lockWith(conclave.Permits(-1)),
		"shared permits":      lockWith(conclave.Shared(), conclave.Permits(2)),
		"permits shared":      lockWith(conclave.Permits(2), conclave.Shared()),
		"try with a wait":     lockWith(conclave.Wait(time.Second)),
		"empty second name":   lockWith(conclave.Also("")),
		"nil lease":           lockWith(conclave.UnderLease(nil)),
		"option of a lock":    putWith(conclave.Shared()),
		"no TTL left":         putWith(conclave.TTL(0)),
		"nil fence":           putWith(conclave.IfToken(nil)),
		"nil lock":            putWith(conclave.IfToken(none)),
		"foreign lock":        putWith(conclave.IfToken(foreign)),
		"two fences":          putWith(conclave.IfToken(lock), conclave.IfToken(lock)),
		"nil condition":       commit(put, nil),
		"nil lock condition":  commit(put, none),
		"negative count":      commit(put, conclave.Unchanged(name, "", -1, 1)),
		"unknown relation":    commit(put, conclave.VersionIs(name, 9, 0)),
		"zero action":         commit(conclave.Op{}),
		"fence in an action":  commit(conclave.OpPut(name, nil, conclave.IfToken(lock))),
		"endless action":      commit(conclave.OpPut(name, nil, conclave.TTL(conclave.Forever))),
		"unknown space":       errorOf(client.Watch(ctx, name, conclave.InSpace(99))),
	} {
		if !errors.Is(err, conclave.ErrInvalidArgument) {
			t.Errorf("%s: %v", what, err)
		}
	}
	if _, found, _ := client.Get(ctx, name); found {
		t.Error("a refused call has written the key")
	}
}

func TestAWrongOptionIsNamed(t *testing.T) {
	for said, option := range map[string]conclave.Option{
		"option Wait. It takes: IfToken, IfRevision, IfVersion.": conclave.Wait(0),
		"option Present.":       conclave.Present(),
		"option RequireQuorum.": conclave.RequireQuorum(),
		"of Margin":             conclave.Margin(-1),
	} {
		if _, err := client.Delete(ctx, "key", option); !strings.Contains(details(t, err).Message, said) {
			t.Errorf("%q lacks %q", err, said)
		}
	}
}

func TestDurationsRoundUp(t *testing.T) {
	const longestTTL = 24 * time.Hour
	lease := must(client.Lease(ctx, "any", conclave.TTL(longestTTL)))
	expect(t, lease.Close(), nil)
	_, err := client.Lease(ctx, "any", conclave.TTL(longestTTL+time.Nanosecond))
	expect(t, err, conclave.ErrInvalidArgument)
}

func TestErrorsHaveDetails(t *testing.T) {
	key := unique("details") + "\x1b"
	written := must(client.Put(ctx, key, nil))
	_, err := client.Put(ctx, key, nil, conclave.IfVersion(7))
	e := details(t, err)
	if e.Kind != conclave.ErrConflict || e.Status != "conflict" || e.Name != key || e.Step != -1 ||
		e.Version != 1 || e.Revision != written.Revision || strings.Contains(e.Error(), "\x1b") {
		t.Errorf("%#v", e)
	}
	_, err = client.Commit(ctx, []conclave.Condition{
		conclave.VersionIs(key+"2", conclave.Equal, 0), conclave.VersionIs(key, conclave.Equal, 0),
	}, conclave.OpDelete(key))
	if e := details(t, err); e.Kind != conclave.ErrConflict || e.Step != 1 || e.Name != key {
		t.Errorf("%#v", e)
	}
}

func TestEndedContextSendsNothingAndLendsNoKind(t *testing.T) {
	key := unique("ended")
	ended, cancel := context.WithCancelCause(ctx)
	cancel(conclave.ErrUnavailable)
	_, err := client.Put(ended, key, nil)
	expect(t, err, conclave.ErrCanceled, context.Canceled)
	if errors.Is(err, conclave.ErrUnavailable) || !strings.Contains(err.Error(), "unavailable") {
		t.Errorf("the cause must be in the message only: %v", err)
	}
	if _, found, _ := client.Get(ctx, key); found {
		t.Error("the key was written")
	}
}

// cgo refuses a plain pointer into an object that has pointers.
func TestValueInsideAnObjectWithPointers(t *testing.T) {
	object := &struct {
		pointer *string
		bytes   [4]byte
	}{new(string), [4]byte{1, 2, 3, 4}}
	key := unique("inside")
	must(client.Put(ctx, key, object.bytes[:]))
	must(client.Commit(ctx, nil, conclave.OpPut(key, object.bytes[1:])))
	if entry, _, err := client.Get(ctx, key); string(entry.Value) != "\x02\x03\x04" {
		t.Error(entry, err)
	}
}

func TestSequentialKeyWithAZeroByte(t *testing.T) {
	prefix := unique("sequential") + "\x00/"
	written := must(client.PutSequential(ctx, prefix, []byte("value")))
	entries := must(client.Keys(ctx, prefix, conclave.NoValues())).Entries
	if len(entries) != 1 || entries[0].Key != written.Key || len(entries[0].Value) != 0 {
		t.Errorf("wrote %q, and found %v", written.Key, entries)
	}
}

func TestCountersAndVersion(t *testing.T) {
	c, name := connect(t), unique("counters")
	for range 3 {
		must(c.Lock(ctx, name, longTTL, conclave.Keep(time.Hour))).Unlock()
	}
	if counters := c.Counters(); counters["kept_reused"] != 2 {
		t.Error(counters)
	}
	if strings.Count(conclave.Version(), ".") != 2 {
		t.Error(conclave.Version())
	}
}

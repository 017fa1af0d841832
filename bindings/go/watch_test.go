package conclave_test

import (
	"context"
	"testing"

	conclave "conclave.example/conclave.git/bindings/go"
)

func TestEndsOfAWatch(t *testing.T) {
	for _, unread := range []int{0, 3} {
		c, prefix := connect(t), unique("ends")
		for range unread {
			must(c.PutSequential(ctx, prefix, nil))
		}
		open := func(ctx context.Context) *conclave.Watch {
			watch := must(c.Watch(ctx, prefix, conclave.Prefix(), conclave.Present()))
			if unread > 0 {
				receive(t, watch.Events())
			}
			expect(t, watch.Err(), nil)
			return watch
		}
		watching, cancel := context.WithCancel(ctx)
		closed, canceled, orphaned := open(ctx), open(watching), open(ctx)
		closed.Close()
		cancel()
		eventually(t, "the cancellation", func() bool { return canceled.Err() != nil })
		c.Close()
		eventually(t, "the close", func() bool { return orphaned.Err() != nil })
		for watch, reason := range map[*conclave.Watch]error{
			closed: nil, canceled: context.Canceled, orphaned: conclave.ErrClosed,
		} {
			if event := receive(t, watch.Events()); event.What != 0 {
				t.Error("an event after the end:", event)
			}
			watch.Close()
			expect(t, watch.Err(), reason)
		}
	}
}

func TestUnreadWatchPauses(t *testing.T) {
	c, key, value := connect(t), unique("unread"), make([]byte, 500_000)
	start := conclave.Start(must(c.Put(ctx, key, nil)).Revision + 1)
	must(c.Watch(t.Context(), key, start))
	read := must(c.Watch(t.Context(), key, start))
	for range 12 { // more than 4 MiB
		written := must(c.Put(ctx, key, value))
		if event := receive(t, read.Events()); event.Revision != written.Revision {
			t.Fatal("the watch that is read has missed an event:", read.Err())
		}
	}
	eventually(t, "the pause", func() bool { return c.Counters()["watch_pauses"] > 0 })
}

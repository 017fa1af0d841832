package conclave

// #include "conclave/agent.h"
import "C"

import (
	"context"
	"errors"
	"runtime"
	"sync"
)

// A Space is a kind of names. The same name in two spaces means two different things.
type Space uint32

// The spaces.
const (
	SpaceKey      Space = C.CONCLAVE_SPACE_KEY
	SpaceLock     Space = C.CONCLAVE_SPACE_LOCK
	SpaceElection Space = C.CONCLAVE_SPACE_ELECTION
	SpaceDecision Space = C.CONCLAVE_SPACE_DECISION
)

// What says what has happened in an [Event].
type What uint32

// What can happen.
const (
	EventPut        What = C.CONCLAVE_PUT
	EventPutUnread  What = C.CONCLAVE_PUT_UNREAD // without its large value, which is replaced already
	EventDeleted    What = C.CONCLAVE_DELETED
	EventEnded      What = C.CONCLAVE_ENDED   // the lease or the TTL of a key or a lock is over
	EventGranted    What = C.CONCLAVE_GRANTED // a lock was taken, or a leader elected
	EventReleased   What = C.CONCLAVE_RELEASED
	EventForced     What = C.CONCLAVE_WAS_FORCED // an operator has released it
	EventPreempted  What = C.CONCLAVE_WAS_PREEMPTED
	EventProclaimed What = C.CONCLAVE_PROCLAIMED
	EventDecided    What = C.CONCLAVE_DECIDED
)

// String returns the name that the command line uses, such as "put".
func (w What) String() string { return C.GoString(C.conclave_what_name(C.enum_conclave_what(w))) }

// An Event is one change.
type Event struct {
	What     What
	Name     string
	Value    []byte // of a key, a leader or a decision
	Revision uint64 // the events of one transaction have the same
	Version  uint64 // of a key
	Token    uint64 // of a lock or a leader
	Lease    uint64 // 0: none
}

// A Watch reports changes in their order, each once and without gaps. It outlasts lost packets and
// failed nodes.
//
// It pauses while 4 MiB of its events are unread, and delays nothing else. If it falls behind the
// history that the cluster has, it ends with [ErrCompacted].
type Watch struct {
	events chan Event
	cancel context.CancelCauseFunc
	ended  chan struct{}
	err    error // set before `ended` is closed
}

// Watch follows the changes of a key, until ctx ends or you close the watch. It does not wait for
// the cluster.
//
// Options: [Prefix], [InSpace], and [Present] or [Start].
func (c *Client) Watch(ctx context.Context, name string, options ...Option) (*Watch, error) {
	r := newRequest(C.CONCLAVE_AGENT_WATCH, name)
	r.call.space = C.CONCLAVE_SPACE_KEY
	r.apply(options, watchOptions)
	if err := admit(ctx, &r); err != nil {
		return nil, err
	}
	id, f := c.d.newID(), &feed{d: c.d, name: name, filled: make(chan struct{}, 1)}
	c.d.register(id, f)
	item, err := c.d.start(id, &r)
	if err != nil {
		c.d.unregister(id)
		return nil, err
	}
	w := &Watch{events: make(chan Event), ended: make(chan struct{})}
	ctx, w.cancel = context.WithCancelCause(ctx)
	go func() {
		defer runtime.KeepAlive(c) // the program may have nothing but the channel
		if err := f.forward(ctx, item, w.events); context.Cause(ctx) != errWatchClosed {
			w.err = err
		}
		c.d.end(item)
		c.d.unregister(id)
		w.cancel(nil)
		close(w.ended)
		close(w.events)
	}()
	return w, nil
}

// errWatchClosed is the cause with which Close ends the context of a watch.
var errWatchClosed = errors.New("the watch was closed")

// Events returns the channel of the events. It is closed at the end of the watch: then call Err.
func (w *Watch) Events() <-chan Event { return w.events }

// Err returns why the watch has ended, such as [ErrCompacted], [ErrCanceled] or [ErrClosed]. It
// returns nil while the watch runs, and if Close has ended it.
func (w *Watch) Err() error {
	select {
	case <-w.ended:
		return w.err
	default:
		return nil
	}
}

// Close ends the watch, and drops its unread events. It always returns nil.
func (w *Watch) Close() error {
	w.cancel(errWatchClosed)
	<-w.ended
	return nil
}

// reportBytes is how much the program reads before the agent is told.
const reportBytes = 32 << 10

// A feed has the events between the dispatcher and the program. The agent bounds it, because it
// pauses the watch until it is told that they were read.
type feed struct {
	d      *dispatcher
	name   string
	filled chan struct{}

	mutex  sync.Mutex
	queued []queuedEvent
	end    *Error // follows the queued events
}

type queuedEvent struct {
	Event
	bytes int
}

func (f *feed) receive(c *completion) bool {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if c.kind == C.CONCLAVE_COMPLETION_EVENT {
		f.queued = append(f.queued, queuedEvent{copyEvent(c.event), int(c.bytes)})
	} else {
		f.end = newError(c.status, f.name, nil)
		f.end.Revision = uint64(c.revision)
	}
	select {
	case f.filled <- struct{}{}:
	default:
	}
	return f.end == nil
}

func (f *feed) take() ([]queuedEvent, *Error) {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	queued := f.queued
	f.queued = nil
	return queued, f.end
}

// forward sends the events to the program, and returns why it has stopped.
func (f *feed) forward(ctx context.Context, item uint64, events chan<- Event) error {
	unreported := 0
	for {
		select {
		case <-f.filled:
		case <-ctx.Done():
			return canceled(ctx, f.name)
		}
		queued, end := f.take()
		for i := range queued {
			select {
			case events <- queued[i].Event:
			case <-ctx.Done():
				return canceled(ctx, f.name)
			case <-f.d.ended:
				return newError(C.CONCLAVE_CLOSED, f.name, nil)
			}
			if unreported += queued[i].bytes; unreported >= reportBytes {
				f.d.read(item, unreported)
				unreported = 0
			}
			queued[i].Event = Event{}
		}
		if end != nil {
			return end
		}
	}
}

package conclave

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"sync"
)

// A Space is a kind of names. The same name in two spaces means two different things.
type Space uint32

// The spaces.
const (
	SpaceKey      Space = _CONCLAVE_SPACE_KEY
	SpaceLock     Space = _CONCLAVE_SPACE_LOCK
	SpaceElection Space = _CONCLAVE_SPACE_ELECTION
	SpaceDecision Space = _CONCLAVE_SPACE_DECISION
)

// What says what has happened in an [Event].
type What uint32

// What can happen.
const (
	EventPut        What = _CONCLAVE_PUT
	EventPutUnread  What = _CONCLAVE_PUT_UNREAD // without its large value, which is replaced already
	EventDeleted    What = _CONCLAVE_DELETED
	EventEnded      What = _CONCLAVE_ENDED   // the lease or the TTL of a key or a lock is over
	EventGranted    What = _CONCLAVE_GRANTED // a lock was taken, or a leader elected
	EventReleased   What = _CONCLAVE_RELEASED
	EventForced     What = _CONCLAVE_WAS_FORCED // an operator has released it
	EventPreempted  What = _CONCLAVE_WAS_PREEMPTED
	EventProclaimed What = _CONCLAVE_PROCLAIMED
	EventDecided    What = _CONCLAVE_DECIDED
)

// String returns the name that the command line uses, such as "put".
func (w What) String() string { return cmp.Or(whatNames[w], "unknown") }

var whatNames = map[What]string{
	EventPut: "put", EventPutUnread: "put_unread", EventDeleted: "deleted", EventEnded: "ended",
	EventGranted: "granted", EventReleased: "released", EventForced: "forced",
	EventPreempted: "preempted", EventProclaimed: "proclaimed", EventDecided: "decided",
}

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
	stream
}

// A stream is what a Watch and an Observer have in common.
type stream struct {
	cancel context.CancelCauseFunc
	ended  chan struct{}
	err    error // set before `ended` is closed
}

// Watch follows the changes of a key, until ctx ends or you close the watch. It does not wait for
// the cluster.
//
// Options: [Prefix], [InSpace], [RequireQuorum], and [Present] or [Start].
func (c *Client) Watch(ctx context.Context, name string, options ...Option) (*Watch, error) {
	r := newRequest(_CONCLAVE_AGENT_WATCH, name)
	r.space = _CONCLAVE_SPACE_KEY
	r.apply(options, watchOptions)
	w := &Watch{events: make(chan Event)}
	if err := follow(ctx, c, &r, &w.stream, w.events, func(e *Event) Event { return *e }); err != nil {
		return nil, err
	}
	return w, nil
}

// follow starts the stream, and a goroutine that sends its converted events to the program.
func follow[T any](
	ctx context.Context, c *Client, r *request, s *stream, out chan<- T, convert func(*Event) T,
) error {
	if err := admit(ctx, r); err != nil {
		return err
	}
	id, f := c.d.newID(), &feed{d: c.d, name: r.name, filled: make(chan struct{}, 1)}
	c.d.register(id, f)
	item, _, err := c.d.start(id, r, 0)
	if err != nil {
		c.d.unregister(id)
		return err
	}
	s.ended = make(chan struct{})
	ctx, s.cancel = context.WithCancelCause(ctx)
	go func() {
		defer runtime.KeepAlive(c) // the program may have nothing but the channel
		if err := forward(ctx, f, item, out, convert); context.Cause(ctx) != errWatchClosed {
			s.err = err
		}
		c.d.end(item)
		c.d.unregister(id)
		s.cancel(nil)
		close(s.ended)
		close(out)
	}()
	return nil
}

// errWatchClosed is the cause with which Close ends the context of a watch.
var errWatchClosed = errors.New("the watch was closed")

// Events returns the channel of the events. It is closed at the end of the watch: then call Err.
func (w *Watch) Events() <-chan Event { return w.events }

// Err returns why the channel was closed, such as [ErrCompacted], [ErrCanceled] or [ErrClosed]. It
// returns nil while the channel is open, and if Close has ended it.
func (s *stream) Err() error {
	select {
	case <-s.ended:
		return s.err
	default:
		return nil
	}
}

// Close closes the channel, and drops what is unread. It always returns nil.
func (s *stream) Close() error {
	s.cancel(errWatchClosed)
	<-s.ended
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
	if c.kind == _CONCLAVE_COMPLETION_EVENT {
		f.queued = append(f.queued, queuedEvent{copyEvent(c.event), int(c.bytes)})
	} else {
		f.end = newError(c.status, f.name)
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
func forward[T any](
	ctx context.Context, f *feed, item uint64, out chan<- T, convert func(*Event) T,
) error {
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
			case out <- convert(&queued[i].Event):
			case <-ctx.Done():
				return canceled(ctx, f.name)
			case <-f.d.ended:
				return newError(_CONCLAVE_CLOSED, f.name)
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

package conclave

import (
	"math"
	"time"
)

// An Option changes one call. Each function that makes one names the calls that take it. Other
// calls refuse it with [ErrInvalidArgument]. Durations are rounded up to milliseconds.
type Option struct {
	// It is plain data instead of a function, so that options allocate no memory.
	kind   optionKind
	number uint64
	text   string
	names  []string
}

// Forever is the duration without a limit, for [Wait] and [Keep].
const Forever time.Duration = math.MaxInt64

// Wait limits the wait of Lock, Elect or Upgrade, which is [Forever] by default. Then the call
// returns [ErrBusy] if the lock is taken, and [ErrUnavailable] if the cluster is silent. A deadline
// of the context also ends the wait, but does not tell these apart. With 0 or less, the call only
// tries.
func Wait(d time.Duration) Option { return Option{kind: optionWait, number: toMs(max(d, 0))} }

// TTL says how long a lock, leadership or lease outlives a process that has died: five seconds by
// default. With Put or OpPut, the cluster deletes the key after this time.
func TTL(d time.Duration) Option {
	if d <= 0 {
		return badOption("A TTL must be positive.")
	}
	return Option{kind: optionTTL, number: toMs(d)}
}

// Margin makes a lock, leadership or lease that is not renewed count as lost this long before
// others can get it. The default depends on the TTL.
func Margin(d time.Duration) Option { return durationOption(optionMargin, d) }

// Delay keeps others out for this much longer after the loss of a lock, leadership or lease.
func Delay(d time.Duration) Option { return durationOption(optionDelay, d) }

// Note is shown by "conclave locks" for a lock, leadership or lease.
func Note(text string) Option { return Option{kind: optionNote, text: text} }

// UnderLease makes a lock, a leadership or a written key end with this lease. A lock then has the
// TTL, margin, delay and note of the lease.
func UnderLease(lease *Lease) Option {
	if lease == nil {
		return badOption("The lease of UnderLease is nil: check the error of the call that has returned it.")
	}
	return Option{kind: optionUnderLease, number: lease.item}
}

// Shared takes a lock together with other shared holders.
func Shared() Option { return Option{kind: optionShared} }

// Permits takes a lock as one of at most n holders. They must all pass the same number.
func Permits(n int) Option {
	if n < 1 || n > math.MaxUint16 {
		return badOption("The number of Permits must be 1 to 65,535.")
	}
	return Option{kind: optionPermits, number: uint64(n)}
}

// Also takes further exclusive locks. All are granted at the same moment and with one token, so
// their order cannot cause a deadlock. If one is lost, the others stay held until Unlock.
func Also(names ...string) Option { return Option{kind: optionAlso, names: names} }

// Keep keeps a lock for this time after Unlock, or until another client wants it. Meanwhile, taking
// it again with this option needs no packet, and gives the same token.
func Keep(d time.Duration) Option { return durationOption(optionKeep, d) }

// TellWanted makes [Lock.Wanted] report that somebody else wants the lock.
func TellWanted() Option { return Option{kind: optionTellWanted} }

// WithPolicy says how Elect selects the next leader. All candidates must use the same policy.
func WithPolicy(p Policy) Option { return Option{kind: optionWithPolicy, number: uint64(p)} }

// Priority is that of a candidate in Elect. A higher number wins, unless the policy is [PolicyFIFO].
func Priority(n uint32) Option { return Option{kind: optionPriority, number: uint64(n)} }

// Election makes CheckToken look at an election instead of a lock.
func Election() Option { return Option{kind: optionElection} }

// IfToken makes a Put, Delete or Add happen only while this lock or leadership holds. Otherwise the
// call returns [ErrLockLost], and changes nothing.
func IfToken(fence Fence) Option {
	if fence == nil || fence.fenceItem() == 0 {
		return badOption("The lock of IfToken is nil: check the error of the call that has returned it.")
	}
	return Option{kind: optionIfToken, number: fence.fenceItem()}
}

// IfRevision is a compare-and-swap: a Put or Delete happens only if the key's last change has this
// revision, such as [Entry.Modified]. Otherwise the call returns [ErrConflict]. With 0, Put writes
// only a new key.
func IfRevision(revision uint64) Option { return Option{kind: optionIfRevision, number: revision} }

// IfVersion is like [IfRevision] for the key's version, which comes again after a deletion or a
// restore.
func IfVersion(version uint64) Option { return Option{kind: optionIfVersion, number: version} }

// NoValues makes Keys and Scan leave out the values.
func NoValues() Option { return Option{kind: optionNoValues} }

// Prefix makes Watch follow all names that begin with the given one.
func Prefix() Option { return Option{kind: optionPrefix} }

// Present makes Watch begin with an [EventPut] for each key that exists.
func Present() Option { return Option{kind: optionPresent} }

// Start makes Watch begin with the events of this revision.
func Start(revision uint64) Option { return Option{kind: optionStart, number: revision} }

// InSpace makes Watch follow locks, elections or decisions instead of keys.
func InSpace(space Space) Option { return Option{kind: optionInSpace, number: uint64(space)} }

// RequireQuorum ends a Watch or an Observe with [ErrUnavailable] if the majority of the cluster is
// silent for the client's timeout. Without it, a silent cluster looks like a name that is quiet.
func RequireQuorum() Option { return Option{kind: optionRequireQuorum} }

func badOption(problem string) Option { return Option{kind: optionBad, text: problem} }

func durationOption(kind optionKind, d time.Duration) Option {
	if d < 0 {
		return badOption("The duration of " + kind.String() + " must not be negative.")
	}
	return Option{kind: kind, number: toMs(d)}
}

// The duration must not be negative.
func toMs(d time.Duration) uint64 {
	if d == Forever {
		return _CONCLAVE_WAIT_FOREVER
	}
	const ms = uint64(time.Millisecond)
	return (uint64(d) + ms - 1) / ms
}

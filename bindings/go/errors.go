package conclave

import (
	"context"
	"fmt"
)

// A Kind is what a program must tell apart among errors. Use it as the target of [errors.Is].
type Kind int

// The kinds of errors.
const (
	// A name, value or option is not allowed. Nothing was changed.
	ErrInvalidArgument Kind = _CONCLAVE_FAILURE_INVALID_ARGUMENT
	// The time to wait is over, and the lock is not free.
	ErrBusy Kind = _CONCLAVE_FAILURE_BUSY
	// The lock, leadership or lease is lost, or was released before.
	ErrLockLost Kind = _CONCLAVE_FAILURE_LOCK_LOST
	// The cluster did not answer in time. Nothing was changed.
	ErrUnavailable Kind = _CONCLAVE_FAILURE_UNAVAILABLE
	// No final answer came. The change may have happened, or may still happen.
	ErrUnknownOutcome Kind = _CONCLAVE_FAILURE_UNKNOWN_OUTCOME
	// The key has another version, or a condition does not hold. Nothing was changed.
	ErrConflict Kind = _CONCLAVE_FAILURE_CONFLICT
	// The key that a change needs does not exist.
	ErrNotFound Kind = _CONCLAVE_FAILURE_NOT_FOUND
	// The name is in use as another kind of lock, or the value of a counter is not a number.
	ErrMismatch Kind = _CONCLAVE_FAILURE_MISMATCH
	// A table of the cluster, a quota or a limit of the Config is full.
	ErrFull Kind = _CONCLAVE_FAILURE_FULL
	// The cluster no longer has the history that a watch or a decision needs.
	ErrCompacted Kind = _CONCLAVE_FAILURE_COMPACTED
	// The client has no valid credentials, or its roles do not allow this.
	ErrDenied Kind = _CONCLAVE_FAILURE_DENIED
	// The client is closed. A change that was open at that time may have happened.
	ErrClosed Kind = _CONCLAVE_FAILURE_CLOSED
	// The context of the call has ended. The call holds no lock, but a write may still happen.
	ErrCanceled Kind = _CONCLAVE_FAILURE_CANCELLED
	// Anything else, such as a refusal of the operating system.
	ErrOther Kind = _CONCLAVE_FAILURE_OTHER
)

var kindNames = map[Kind]string{
	ErrInvalidArgument: "invalid argument", ErrBusy: "busy", ErrLockLost: "lock lost",
	ErrUnavailable: "unavailable", ErrUnknownOutcome: "unknown outcome", ErrConflict: "conflict",
	ErrNotFound: "not found", ErrMismatch: "mismatch", ErrFull: "full", ErrCompacted: "compacted",
	ErrDenied: "denied", ErrClosed: "closed", ErrCanceled: "canceled", ErrOther: "other",
}

// Error returns the name of the kind, such as "lock lost".
func (k Kind) Error() string { return kindNames[k] }

// An Error says why a call has failed, or why a lock was lost. Get it with [errors.As].
type Error struct {
	Kind    Kind
	Status  string // the C library's name, such as "lease_expired". Empty: this package has refused
	Name    string // of the lock or key, if the call has one
	Message string // what has happened, and what to do

	// After ErrConflict of a put or a delete: the present version of the key, and the revision of
	// its last change. They are 0 if it is missing. After ErrCompacted of a watch, Revision is the
	// oldest one that the cluster has.
	Version, Revision uint64
	// Step is the position of the condition or action at which a transaction has failed, counted
	// through the conditions and then the actions. It is -1 for other errors.
	Step int

	ofContext error
}

// Error returns the name and the message.
func (e *Error) Error() string {
	if e.Name == "" {
		return "conclave: " + e.Message
	}
	return fmt.Sprintf("conclave: %.255q: %s", e.Name, e.Message)
}

// Is reports whether the target is the kind of this error.
func (e *Error) Is(target error) bool { return target == e.Kind }

// Unwrap returns [context.Canceled] or [context.DeadlineExceeded] after [ErrCanceled], and
// otherwise nil.
func (e *Error) Unwrap() error { return e.ofContext }

// errorOf returns nil for CONCLAVE_OK.
func errorOf(s status, name string) error {
	if s == _CONCLAVE_OK {
		return nil
	}
	return newError(s, name)
}

func invalid(name, problem string) error {
	return &Error{Kind: ErrInvalidArgument, Name: name, Message: problem, Step: -1}
}

// The cause of the context is only quoted. It can be the error of another call, whose kind would
// say something wrong about this one, such as that nothing was changed.
func canceled(ctx context.Context, name string) error {
	err := newError(_CONCLAVE_CANCELLED, name)
	err.Message += " Cause: " + context.Cause(ctx).Error()
	err.ofContext = ctx.Err()
	return err
}

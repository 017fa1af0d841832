package conclave

import "math"

// A Condition is tested by the cluster at the start of a transaction. A [*Lock] and a [*Leadership]
// are conditions too.
type Condition interface{ condition() step }

// A Fence is a [*Lock] or a [*Leadership].
type Fence interface {
	Condition
	fenceItem() uint64 // 0 for a nil pointer, which the agent refuses in a step
}

func (s step) condition() step { return s }

func (l *Lock) fenceItem() uint64 {
	if l == nil {
		return 0
	}
	return l.item
}

func (l *Leadership) fenceItem() uint64 {
	if l == nil {
		return 0
	}
	return l.item
}

func (l *Lock) condition() step {
	return step{kind: _CONCLAVE_IF_GRANT, number: l.fenceItem()}
}

func (l *Leadership) condition() step {
	return step{kind: _CONCLAVE_IF_GRANT, number: l.fenceItem()}
}

// A Relation compares what a key has with what a condition names.
type Relation uint8

// The relations. Less means that the key has less.
const (
	Equal    Relation = _CONCLAVE_EQUAL
	NotEqual Relation = _CONCLAVE_NOT_EQUAL
	Less     Relation = _CONCLAVE_LESS
	Greater  Relation = _CONCLAVE_GREATER
)

// VersionIs compares the version of a key. A missing key has version 0.
func VersionIs(key string, r Relation, version uint64) Condition {
	return step{kind: _CONCLAVE_IF_VERSION, name: key, relation: uint8(r), number: version}
}

// RevisionIs compares the revision of a key's last change. A missing key has revision 0.
func RevisionIs(key string, r Relation, revision uint64) Condition {
	return step{kind: _CONCLAVE_IF_MODIFIED, name: key, relation: uint8(r), number: revision}
}

// ValueIs compares the value of a key, byte by byte. It is always false for a missing key.
func ValueIs(key string, r Relation, value []byte) Condition {
	return step{kind: _CONCLAVE_IF_VALUE, name: key, relation: uint8(r), value: string(value)}
}

// Unchanged is true if the range of [Client.Scan] has count keys, and none is newer than the
// revision.
func Unchanged(start, end string, count int, revision uint64) Condition {
	s := step{kind: _CONCLAVE_IF_RANGE, name: start, value: end, number: revision}
	if s.amount = int64(count); count < 0 {
		s.problem = "The count of a range must not be negative."
	}
	return s
}

// Holds is true while this token holds the lock, in any mode. It is for a token from another
// process.
func Holds(name string, token uint64) Condition {
	return step{kind: _CONCLAVE_IF_LOCK, name: name, number: token}
}

// HoldsExclusively is like Holds, but is false for a shared lock.
func HoldsExclusively(name string, token uint64) Condition {
	return step{kind: _CONCLAVE_IF_EXCLUSIVE, name: name, number: token}
}

// Leads is true while this token leads the election.
func Leads(name string, token uint64) Condition {
	return step{kind: _CONCLAVE_IF_LEADER, name: name, number: token}
}

// An Op is an action of a transaction. One list of them can change each key only once.
type Op struct{ step step }

// OpGet reads a key, as the actions before it have left it.
func OpGet(key string) Op { return Op{step{kind: _CONCLAVE_DO_GET, name: key}} }

// OpPut writes a key. It takes the option [TTL] or [UnderLease].
func OpPut(key string, value []byte, options ...Option) Op {
	var r request
	r.apply(options, optionTTL|optionUnderLease)
	return Op{step{
		kind: _CONCLAVE_DO_PUT, name: key, value: string(value), problem: r.problem,
		number: r.lease, amount: int64(min(r.ttlMs, math.MaxInt64)),
	}}
}

// OpAdd adds to a key, as [Client.Add] does.
func OpAdd(key string, n int64) Op {
	return Op{step{kind: _CONCLAVE_DO_ADD, name: key, amount: n}}
}

// OpDelete deletes a key, if it exists.
func OpDelete(key string) Op { return Op{step{kind: _CONCLAVE_DO_DELETE, name: key}} }

// OpDeleteRange deletes the keys from start up to, but not including, end. One of the two may be
// empty: no bound. It leaves out the keys that other actions of its list change.
func OpDeleteRange(start, end string) Op {
	return Op{step{kind: _CONCLAVE_DO_DELETE_RANGE, name: start, value: end}}
}

// OpDeletePrefix is like OpDeleteRange, for the keys that begin with the prefix, which must not be
// empty.
func OpDeletePrefix(prefix string) Op {
	return Op{step{kind: _CONCLAVE_DO_DELETE_PREFIX, name: prefix}}
}

// OpDeleteAll is like OpDeleteRange, for all keys.
func OpDeleteAll() Op { return Op{step{kind: _CONCLAVE_DO_DELETE_ALL}} }

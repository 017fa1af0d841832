package conclave

// #include "conclave/agent.h"
import "C"

// An optionKind is one bit, so a set of them is the same type. The zero Option has none, and
// changes nothing.
type optionKind uint32

const (
	optionBad optionKind = 1 << iota // its text says why
	optionWait
	optionTTL
	optionMargin
	optionDelay
	optionNote
	optionUnderLease
	optionShared
	optionPermits
	optionAlso
	optionKeep
	optionTellWanted
	optionWithPolicy
	optionPriority
	optionElection
	optionIfToken
	optionIfVersion
	optionNoValues
	optionPrefix
	optionPresent
	optionStart
	optionInSpace

	leaseOptions = optionTTL | optionMargin | optionDelay | optionNote
	electOptions = leaseOptions | optionUnderLease | optionWait | optionWithPolicy | optionPriority
	tryOptions   = leaseOptions | optionUnderLease | optionShared | optionPermits | optionAlso |
		optionKeep | optionTellWanted
	watchOptions = optionPrefix | optionPresent | optionStart | optionInSpace
)

// apply refuses the options that are not allowed. The agent checks the values of the others.
func (r *request) apply(options []Option, allowed optionKind) {
	for i := range options {
		switch o := &options[i]; {
		case o.kind == optionBad:
			r.refuse(o.text)
		case o.kind&^allowed != 0:
			r.refuse("One of the options belongs to another call: see the documentation of each.")
		case o.kind&(tryOptions|electOptions) != 0:
			r.applyToHold(o)
		default:
			r.applyToKeys(o)
		}
	}
}

func (r *request) applyToHold(o *Option) {
	number := C.uint64_t(o.number)
	switch o.kind {
	case optionWait:
		r.call.wait_ms = number
	case optionTTL:
		r.call.ttl_ms = number
	case optionMargin:
		r.call.margin_ms = number
	case optionDelay:
		r.call.delay_ms = number
	case optionNote:
		r.note = o.text
	case optionUnderLease:
		r.call.lease = number
	case optionShared:
		r.call.kind = C.CONCLAVE_SHARED
	case optionPermits:
		r.call.permits = C.uint32_t(number)
		if r.call.kind == C.CONCLAVE_EXCLUSIVE { // otherwise the agent refuses the pair
			r.call.kind = C.CONCLAVE_PERMIT
		}
	case optionAlso:
		r.moreNames = append(r.moreNames, o.names...)
	case optionKeep:
		r.call.keep_ms = number
	case optionTellWanted:
		r.call.flags |= C.CONCLAVE_AGENT_TELL_WANTED
	case optionWithPolicy:
		r.call.policy = C.uint32_t(number)
	case optionPriority:
		r.call.priority = C.uint32_t(number)
	}
}

func (r *request) applyToKeys(o *Option) {
	number := C.uint64_t(o.number)
	switch o.kind {
	case optionElection:
		r.call.flags |= C.CONCLAVE_AGENT_ELECTION
	case optionIfToken:
		if r.call.item != 0 {
			r.refuse("A write takes one IfToken: use Commit for several.")
		}
		r.call.item = number
	case optionIfVersion:
		r.call.flags |= C.CONCLAVE_AGENT_IF_VERSION
		r.call.version = number
	case optionNoValues:
		r.call.flags |= C.CONCLAVE_AGENT_NO_VALUES
	case optionPrefix:
		r.call.flags |= C.CONCLAVE_AGENT_PREFIX
	case optionPresent:
		r.call.flags |= C.CONCLAVE_AGENT_PRESENT
	case optionStart:
		r.call.revision = number
	case optionInSpace:
		r.call.space = C.uint32_t(number)
	}
}

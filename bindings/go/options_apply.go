package conclave

import "strings"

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
	optionIfRevision
	optionIfVersion
	optionNoValues
	optionPrefix
	optionPresent
	optionStart
	optionInSpace
	optionRequireQuorum

	leaseOptions = optionTTL | optionMargin | optionDelay | optionNote
	electOptions = leaseOptions | optionUnderLease | optionWait | optionWithPolicy | optionPriority
	tryOptions   = leaseOptions | optionUnderLease | optionShared | optionPermits | optionAlso |
		optionKeep | optionTellWanted
	watchOptions = optionPrefix | optionPresent | optionStart | optionInSpace | optionRequireQuorum
)

// optionNames has the order of the bits.
var optionNames = [...]string{
	"", "Wait", "TTL", "Margin", "Delay", "Note", "UnderLease", "Shared", "Permits", "Also", "Keep",
	"TellWanted", "WithPolicy", "Priority", "Election", "IfToken", "IfRevision", "IfVersion",
	"NoValues", "Prefix", "Present", "Start", "InSpace", "RequireQuorum",
}

// String lists the functions that make the options of the set.
func (set optionKind) String() string {
	var names []string
	for bit, name := range optionNames {
		if set&(1<<bit) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, ", ")
}

// apply refuses the options that are not allowed. The agent checks the values of the others.
func (r *request) apply(options []Option, allowed optionKind) {
	for i := range options {
		switch o := &options[i]; {
		case o.kind == optionBad:
			r.refuse(o.text)
		case o.kind&^allowed != 0:
			r.refuse("This call does not take the option " + o.kind.String() + ". It takes: " +
				allowed.String() + ".")
		default:
			r.applyOne(o)
		}
	}
}

func (r *request) applyOne(o *Option) {
	switch number := o.number; o.kind {
	case optionWait:
		r.waitMs = number
	case optionTTL:
		r.ttlMs = number
	case optionMargin:
		r.marginMs = number
	case optionDelay:
		r.delayMs = number
	case optionNote:
		r.note = o.text
	case optionUnderLease:
		r.lease = number
	case optionShared:
		r.kind = _CONCLAVE_SHARED
	case optionPermits:
		r.permits = uint32(number)
		if r.kind == _CONCLAVE_EXCLUSIVE { // otherwise the agent refuses the pair
			r.kind = _CONCLAVE_PERMIT
		}
	case optionAlso:
		r.moreNames = append(r.moreNames, o.names...)
	case optionKeep:
		r.keepMs = number
	case optionTellWanted:
		r.flags |= _CONCLAVE_AGENT_TELL_WANTED
	case optionWithPolicy:
		r.policy = uint32(number)
	case optionPriority:
		r.priority = uint32(number)
	case optionElection:
		r.flags |= _CONCLAVE_AGENT_ELECTION
	case optionIfToken:
		if r.item != 0 {
			r.refuse("A write takes one IfToken: use Commit for several.")
		}
		r.item = number
	case optionIfRevision:
		r.flags |= _CONCLAVE_AGENT_IF_REVISION
		r.revision = number
	case optionIfVersion:
		r.flags |= _CONCLAVE_AGENT_IF_VERSION
		r.version = number
	case optionNoValues:
		r.flags |= _CONCLAVE_AGENT_NO_VALUES
	case optionPrefix:
		r.flags |= _CONCLAVE_AGENT_PREFIX
	case optionPresent:
		r.flags |= _CONCLAVE_AGENT_PRESENT
	case optionRequireQuorum:
		r.flags |= _CONCLAVE_AGENT_REQUIRE_QUORUM
	case optionStart:
		r.revision = number
	case optionInSpace:
		r.space = uint32(number)
	}
}

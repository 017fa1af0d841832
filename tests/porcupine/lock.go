// A lock, semaphore or election: its claims, in the order in which they came.
package main

import (
	"slices"

	"github.com/anishathalye/porcupine"
)

const (
	exclusive = 0
	shared    = 1
	preempt   = 2 // a policy
)

type claim struct {
	lease, token, priority, mode int64 // token 0 of a holder: no answer has named it yet
	holds                        bool
	lost                         bool // with its lease; a lock-delay runs
}

// Never changed in place, because the search returns to earlier states.
type lock struct {
	election    bool
	claims      []claim
	limit       int64
	last, alone int64 // newest known token, and the newest one of an exclusive holder
}

func sameLock(a, b lock) bool {
	return a.last == b.last && a.alone == b.alone && a.limit == b.limit && slices.Equal(a.claims, b.claims)
}

func (l lock) sharing(mode int64) bool { return !l.election && mode != exclusive }

func (l lock) copied() lock {
	l.claims = slices.Clone(l.claims)
	return l
}

func (l lock) find(lease int64) int {
	return slices.IndexFunc(l.claims, func(c claim) bool { return c.lease == lease })
}

func (l lock) holders() (holders []claim) {
	for _, c := range l.claims {
		if c.holds {
			holders = append(holders, c)
		}
	}
	return holders
}

// The waiting claims, in the order in which they are granted.
func (l lock) waiters() (queue []claim) {
	for _, c := range l.claims {
		if !c.holds {
			queue = append(queue, c)
		}
	}
	if l.election {
		slices.SortStableFunc(queue, func(a, b claim) int {
			if a.mode == 0 { // first come, first served
				return 0
			}
			return int(b.priority - a.priority)
		})
	}
	return queue
}

func (l lock) fits(mode int64) bool {
	holders := l.holders()
	for _, c := range holders {
		if !l.sharing(mode) || !l.sharing(c.mode) {
			return false
		}
	}
	return len(holders) == 0 || mode == shared || int64(len(holders)) < l.limit
}

func (l lock) free(mode int64) bool { return l.fits(mode) && len(l.waiters()) == 0 }

// After a claim has gone: grants the lock to all that are next.
func (l lock) granted() lock {
	for queue := l.waiters(); len(queue) > 0 && l.fits(queue[0].mode); queue = l.waiters() {
		l.claims[l.find(queue[0].lease)].holds = true
	}
	return l
}

func (l lock) without(at int) lock {
	l.claims = slices.Delete(slices.Clone(l.claims), at, at+1)
	return l.granted()
}

func (l lock) convertedDown(at int) lock {
	l = l.copied()
	l.claims[at].mode = shared
	return l.granted()
}

func (l lock) end(lease, delay int64) lock {
	at := l.find(lease)
	if at < 0 || l.claims[at].lost {
		return l
	}
	if l.claims[at].holds && delay > 0 {
		l = l.copied()
		l.claims[at].lost = true
		return l
	}
	return l.without(at)
}

// Can the holder at this place have this token?
func (l lock) named(at int, token int64) (lock, bool) {
	if at < 0 || !l.claims[at].holds {
		return l, false
	}
	c := l.claims[at]
	if c.token != 0 {
		return l, c.token == token
	}
	if least := map[bool]int64{true: l.alone, false: l.last}[l.sharing(c.mode)]; token <= least {
		return l, false
	}
	l = l.copied()
	l.claims[at].token = token
	l.last = max(l.last, token)
	if !l.sharing(c.mode) {
		l.alone = token
	}
	return l, true
}

// All ways in which this can be the token of a holder under this lease (0: any lease).
func (l lock) allNamed(token, lease int64, then func(lock, int) lock) (after []lock) {
	for at, c := range l.claims {
		if c.lost || (lease != 0 && c.lease != lease) {
			continue
		}
		if next, well := l.named(at, token); well {
			after = append(after, then(next, at))
		}
	}
	return after
}

func asked(in input) claim {
	r := in.record
	c := claim{lease: r.Lease, mode: r.Mode}
	if r.Op == "campaign" {
		c.priority = r.Token
	}
	if in.part != nil {
		c.mode = in.part.what
	}
	return c
}

func (l lock) with(c claim, in input, holds bool) lock {
	if len(l.claims) == 0 {
		l.limit = in.record.Count
		if in.part != nil {
			l.limit = in.part.count
		}
	}
	c.holds = holds
	l.claims = append(slices.Clone(l.claims), c)
	return l
}

// A candidate with a higher priority replaces the leader.
func (l lock) preempted(by claim) (lock, bool) {
	at := slices.IndexFunc(l.claims, func(c claim) bool { return c.holds && !c.lost && c.priority < by.priority })
	if !l.election || by.mode != preempt || at < 0 {
		return l, false
	}
	l.claims = slices.Delete(slices.Clone(l.claims), at, at+1)
	return l, true
}

func acquire(l lock, in input) []lock {
	r, c := in.record, asked(in)
	at := l.find(c.lease)
	switch r.Status {
	case statusOK:
		if at < 0 {
			next, takes := l.preempted(c)
			if !takes && !l.free(c.mode) {
				return nil
			}
			l = next
			l = l.with(c, in, true)
			at = len(l.claims) - 1
		}
		if next, well := l.named(at, r.AnswerToken); well {
			return []lock{next}
		}
		return nil
	case statusWouldBlock:
		if in.part != nil && *in.part != r.List[r.AnswerAmount] {
			return []lock{l} // another name was in the way
		}
		if in.part != nil && at >= 0 {
			return []lock{l} // this name, held or awaited under the same lease
		}
	case statusQueued:
	default:
		return []lock{l}
	}
	_, takes := l.preempted(c)
	if at >= 0 && l.claims[at].holds || at < 0 && (takes || l.free(c.mode)) {
		return nil
	}
	if r.Status == statusQueued && at < 0 {
		l = l.with(c, in, false)
	} else if r.Status == statusWouldBlock && at >= 0 && in.part == nil {
		l = l.without(at)
	}
	return []lock{l}
}

func readLock(l lock, r *record, known map[int64]lease) []lock {
	well := true
	switch r.Op {
	case "holders":
		well = int64(len(l.holders())) == r.AnswerAmount
		for _, told := range r.Parts {
			if well && told.b != 0 { // otherwise it is lost, and the answer does not name its lease
				l, well = l.named(l.find(told.b), told.c)
			}
		}
	case "queue":
		queue := l.waiters()
		well = r.AnswerAmount == int64(len(queue)) && r.Amount+int64(len(r.Parts)) <= r.AnswerAmount
		for i := 0; well && i < len(r.Parts); i++ {
			well = queue[r.Amount+int64(i)].lease == r.Parts[i].b
		}
	case "claim":
		at := l.find(r.Lease)
		if r.Status == statusOK {
			l, well = l.named(at, r.AnswerToken)
		} else if r.Status == statusQueued {
			well = at >= 0 && !l.claims[at].holds
		}
	case "check":
		if r.Status == statusOK {
			return l.allNamed(r.Token, 0, func(next lock, _ int) lock { return next })
		}
	case "leader":
		if r.Status == statusOK {
			l, well = l.named(l.find(r.AnswerAmount), r.AnswerToken)
		} else {
			// A leader whose lease has expired no longer leads, even if the lease has not been removed yet.
			well = !slices.ContainsFunc(l.claims, func(c claim) bool {
				return c.holds && !c.lost && known[c.lease].end > r.Returned
			})
		}
	}
	if !well {
		return nil
	}
	return []lock{l}
}

func (l lock) forced(token int64) (lock, int64) {
	before := len(l.claims)
	l.claims = slices.DeleteFunc(slices.Clone(l.claims), func(c claim) bool {
		return c.holds && (token == 0 || c.token == token)
	})
	taken := int64(before - len(l.claims))
	return l.granted(), taken
}

// An operation with an answer: the states after it, if it is possible here.
func certainLock(l lock, in input, known map[int64]lease) []lock {
	r := in.record
	leave := func(next lock, at int) lock { return next.without(at) }
	switch r.Op {
	case "acquire", "campaign", "acquire_all":
		return acquire(l, in)
	case "release":
		if r.Status == statusOK {
			return l.allNamed(r.Token, r.Lease, leave)
		}
		holds := func(c claim) bool {
			return c.holds && !c.lost && c.token == r.Token && (r.Lease == 0 || c.lease == r.Lease)
		}
		if r.Status == statusNotHolder && slices.ContainsFunc(l.claims, holds) {
			return nil
		}
	case "force_release":
		// The token may be that of any holder whose token no answer has named, or of none.
		var after []lock
		for at := -1; at < len(l.claims); at++ {
			named, _ := l.named(at, r.Token)
			if next, taken := named.forced(r.Token); taken == r.AnswerAmount {
				after = append(after, next)
			}
		}
		return after
	case "cancel":
		at := l.find(r.Lease)
		if r.Status == statusOK && r.AnswerToken != 0 {
			next, well := l.named(at, r.AnswerToken)
			if !well {
				return nil
			}
			return []lock{next}
		}
		if r.Status == statusOK && at >= 0 && !l.claims[at].holds {
			return []lock{l.without(at)}
		}
	case "convert_down":
		if r.Status == statusOK {
			return l.allNamed(r.Token, r.Lease, lock.convertedDown)
		}
	case "proclaim":
		if r.Status == statusOK {
			return l.allNamed(r.Token, 0, func(next lock, _ int) lock { return next })
		}
	case "lease_revoke":
		if r.Status == statusOK {
			return []lock{l.end(r.Lease, in.delay)}
		}
	default:
		return readLock(l, r, known)
	}
	return []lock{l}
}

// An operation that may have happened: the states after it.
func possibleLock(l lock, in input) []lock {
	r := in.record
	at := l.find(r.Lease)
	switch r.Op {
	case "acquire", "campaign", "acquire_all":
		c := asked(in)
		tries := r.Amount == 0
		if at >= 0 && tries && !l.claims[at].holds && in.part == nil {
			return []lock{l.without(at)}
		}
		if at >= 0 {
			return nil
		}
		if next, takes := l.preempted(c); takes || l.free(c.mode) {
			return []lock{next.with(c, in, true)}
		}
		if !tries {
			return []lock{l.with(c, in, false)}
		}
	case "release":
		return l.allNamed(r.Token, r.Lease, func(next lock, at int) lock { return next.without(at) })
	case "force_release":
		take := func(next lock, _ int) lock { next, _ = next.forced(r.Token); return next }
		if r.Token != 0 {
			return l.allNamed(r.Token, 0, take)
		}
		return []lock{take(l, 0)}
	case "convert_down":
		return l.allNamed(r.Token, r.Lease, lock.convertedDown)
	case "timeout", "cancel":
		if at >= 0 && !l.claims[at].holds {
			return []lock{l.without(at)}
		}
	case "delay":
		if at >= 0 && l.claims[at].lost {
			return []lock{l.without(at)}
		}
	case "lease_revoke", "end":
		return []lock{l.end(r.Lease, in.delay)}
	}
	return nil
}

func lockModel(election bool, known map[int64]lease) porcupine.NondeterministicModel {
	return porcupine.NondeterministicModel{
		Init: func() []interface{} { return []interface{}{lock{election: election}} },
		Step: func(state, in, out interface{}) (after []interface{}) {
			before, asked := state.(lock), in.(input)
			if asked.certain {
				for _, next := range certainLock(before, asked, known) {
					after = append(after, next)
				}
				return after
			}
			after = []interface{}{before}
			for _, next := range possibleLock(before, asked) {
				if !sameLock(before, next) {
					after = append(after, next)
				}
			}
			return after
		},
		Equal: func(a, b interface{}) bool { return sameLock(a.(lock), b.(lock)) },
	}
}

// A key or a decision: its value, and how often it has changed.
package main

import (
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"
)

const (
	opPut    = 13
	opDelete = 14
	opAdd    = 15
	opGet    = 70

	putCreate     = 1
	putReplace    = 2
	putSequential = 3

	compareVersion  = 0
	compareRevision = 1
	compareValue    = 2

	sequentialDigits = 20
)

type key struct {
	value    string
	version  int64 // 0: the key does not exist
	revision int64 // 0: no answer has named it yet
	last     int64 // newest revision known
	lease    int64
}

// Is this the name of a sequential key that the request created, or may have created?
func (r *record) completes(name string) bool {
	digits, found := strings.CutPrefix(name, r.Name)
	revision, err := strconv.ParseInt(digits, 10, 64)
	return found && err == nil && len(digits) == sequentialDigits &&
		(!r.answered() || r.Status == statusOK && r.AnswerToken == revision)
}

func (k key) named(revision int64) (key, bool) {
	if k.revision != 0 {
		return k, k.revision == revision
	}
	k.revision = revision
	well := revision > k.last
	k.last = revision
	return k, well
}

func (k key) changed(value string, lease, revision int64) (key, bool) {
	k.value, k.lease, k.revision = value, lease, 0
	k.version++
	if revision == 0 {
		return k, true
	}
	return k.named(revision)
}

func (k key) deleted(revision int64) (key, bool) {
	well := revision == 0 || revision > k.last
	return key{last: max(k.last, revision)}, well
}

func (k key) plus(addend, revision int64) (key, bool) {
	number := int64(0)
	if k.version != 0 {
		var err error
		if number, err = strconv.ParseInt(k.value, 10, 64); err != nil {
			return k, false
		}
	}
	return k.changed(strconv.FormatInt(number+addend, 10), k.lease, revision)
}

// A number that is at least that stays, with the revision of its last change.
func (k key) raised(least, revision int64) (key, bool) {
	if k.version != 0 {
		number, err := strconv.ParseInt(k.value, 10, 64)
		if err != nil {
			return k, false
		}
		if number >= least {
			if revision == 0 {
				return k, true
			}
			return k.named(revision)
		}
	}
	return k.changed(strconv.FormatInt(least, 10), k.lease, revision)
}

func write(k key, r *record, revision int64) (key, bool) {
	there := k.version != 0
	if r.Op != "add" && r.Op != "raise" && r.Token != 0 && r.Mode != putSequential && r.Token != k.version {
		return k, false
	}
	switch r.Op {
	case "put":
		if r.Mode == putCreate && there || r.Mode == putReplace && !there {
			return k, false
		}
		return k.changed(r.Value, r.Lease, revision)
	case "add":
		return k.plus(r.Amount, revision)
	case "raise":
		return k.raised(r.Amount, revision)
	case "delete":
		if !there {
			return k, false
		}
		return k.deleted(revision)
	}
	if there { // decided
		return k, false
	}
	return k.changed(r.Value, 0, revision)
}

func refused(k key, r *record) (key, bool) {
	switch r.Status {
	case statusNotFound:
		return k, k.version == 0
	case statusConflict:
		if k.version != r.AnswerAmount || k.version == 0 {
			return k, k.version == r.AnswerAmount
		}
		return k.named(r.AnswerToken)
	}
	return k, true // refused because of its lease, a full table, or a value that is no number
}

func written(k key, r *record) (key, bool) {
	if r.Op == "decide" && r.AnswerAmount == 0 {
		k, well := k.named(r.AnswerToken)
		return k, well && k.version != 0 && k.value == r.Answer
	}
	version := k.version
	k, well := write(k, r, r.AnswerToken)
	switch r.Op {
	case "add", "raise":
		well = well && k.value == strconv.FormatInt(r.AnswerAmount, 10)
	case "put":
		well = well && k.version == r.AnswerAmount
	case "delete":
		well = well && version == r.AnswerAmount
	}
	return k, well
}

func relates(there, given, how int64) bool {
	return []bool{there == given, there != given, there < given, there > given}[how]
}

func (k key) compares(c *part) bool {
	switch c.what {
	case compareVersion:
		return relates(k.version, c.a, c.how)
	case compareRevision:
		return k.revision == 0 && k.version != 0 || relates(k.revision, c.a, c.how)
	case compareValue:
		return k.version != 0 && (c.how != 0 || k.value == c.text)
	}
	return true
}

// What a branch of a transaction did to this key. `told` is valid only if there was an answer.
func transact(k key, in input, name string) (key, bool) {
	r, result, well := in.record, 0, true
	for i := range r.List {
		action := &r.List[i]
		if action.what < opPut {
			if in.branch == 1 && action.name == name && action.what <= compareValue && !k.compares(action) {
				return k, false
			}
			continue
		}
		if action.more == in.branch {
			continue // of the other branch
		}
		var told *part
		if in.certain && result < len(r.Parts) && r.Parts[result].what != statusUnknown {
			told = &r.Parts[result]
		}
		result++
		if action.name != name {
			continue
		}
		if k, well = act(k, action, told, r.AnswerToken); !well {
			return k, false
		}
	}
	return k, true
}

func act(k key, action, told *part, revision int64) (key, bool) {
	there, well := k.version != 0, true
	switch action.what {
	case opPut:
		if action.how == putCreate && there || action.how == putReplace && !there {
			return k, false
		}
		k, well = k.changed(action.text, action.a, revision)
	case opAdd:
		k, well = k.plus(action.b, revision)
		return k, well && (told == nil || k.value == strconv.FormatInt(told.b, 10))
	case opDelete:
		if there {
			k, well = k.deleted(revision)
		}
		return k, well && (told == nil || there == (told.what == statusOK))
	case opGet:
		if told == nil || told.what != statusOK {
			return k, told == nil || told.what != statusNotFound || !there
		}
		k, well = k.named(told.a)
		well = well && there && k.value == told.text
	}
	return k, well && (told == nil || k.version == told.b)
}

func readKey(k key, r *record, name string) (key, bool) {
	if r.Status != statusOK {
		return k, r.Status != statusNotFound || k.version == 0
	}
	for _, told := range r.Parts {
		if told.name != name {
			continue
		}
		k, well := k.named(told.b)
		valued := r.Op == "get" || r.Mode == 0
		return k, well && k.version == told.c && k.lease == told.d && (!valued || k.value == told.text)
	}
	whole := int64(len(r.Parts)) == r.AnswerAmount // otherwise it may be on another page
	return k, !whole || k.version == 0
}

func certainKey(k key, in input, name string) (key, bool) {
	r := in.record
	switch r.Op {
	case "put", "add", "raise", "delete", "decide":
		if r.Status != statusOK {
			return refused(k, r)
		}
		return written(k, r)
	case "txn":
		if r.Status != statusOK {
			return k, true
		}
		return transact(k, in, name)
	case "lease_revoke":
		if r.Status == statusOK && k.version != 0 && k.lease == r.Lease {
			return k.deleted(0)
		}
		return k, true
	}
	return readKey(k, r, name)
}

func possibleKey(k key, in input, name string) (key, bool) {
	r := in.record
	switch r.Op {
	case "put", "add", "raise", "delete", "decide":
		return write(k, r, 0)
	case "txn":
		in.record = &record{List: r.List}
		return transact(k, in, name)
	case "lease_revoke", "end":
		if k.version != 0 && k.lease == r.Lease {
			return k.deleted(0)
		}
	}
	return k, false
}

func keyModel(name string) porcupine.NondeterministicModel {
	return porcupine.NondeterministicModel{
		Init: func() []interface{} { return []interface{}{key{}} },
		Step: func(state, in, out interface{}) []interface{} {
			before, asked := state.(key), in.(input)
			if asked.certain {
				if after, well := certainKey(before, asked, name); well {
					return []interface{}{after}
				}
				return nil
			}
			if after, well := possibleKey(before, asked, name); well && after != before {
				return []interface{}{before, after}
			}
			return []interface{}{before}
		},
		Equal: func(a, b interface{}) bool { return a.(key) == b.(key) },
	}
}

package main

import (
	"time"

	conclave "conclave.example/conclave.git/bindings/go"
)

var (
	policies = map[string]conclave.Policy{
		"fifo": conclave.PolicyFIFO, "priority": conclave.PolicyPriority,
		"preempt": conclave.PolicyPreempt,
	}
	spaces = map[string]conclave.Space{
		"key": conclave.SpaceKey, "lock": conclave.SpaceLock,
		"election": conclave.SpaceElection, "decision": conclave.SpaceDecision,
	}
	relations = map[string]conclave.Relation{
		"==": conclave.Equal, "!=": conclave.NotEqual, "<": conclave.Less, ">": conclave.Greater,
	}
)

func duration(ms int64) time.Duration {
	if ms == -1 {
		return conclave.Forever
	}
	return time.Duration(ms) * time.Millisecond
}

// options has one for each optional field that the command has.
func (c *command) options() (options []conclave.Option) {
	add := func(isGiven bool, option conclave.Option) {
		if isGiven {
			options = append(options, option)
		}
	}
	addTime := func(ms *int64, option func(time.Duration) conclave.Option) {
		if ms != nil {
			add(true, option(duration(*ms)))
		}
	}
	addTime(c.WaitMs, conclave.Wait)
	addTime(c.KeepMs, conclave.Keep)
	addTime(c.TTLMs, conclave.TTL)
	addTime(c.MarginMs, conclave.Margin)
	addTime(c.DelayMs, conclave.Delay)
	add(c.Note != "", conclave.Note(c.Note))
	add(c.Shared, conclave.Shared())
	add(c.TellWanted, conclave.TellWanted())
	add(c.Policy != "", conclave.WithPolicy(policies[c.Policy]))
	add(c.Priority != 0, conclave.Priority(c.Priority))
	add(c.Election, conclave.Election())
	add(c.Lease != 0, conclave.UnderLease(find[*conclave.Lease](c.Lease)))
	add(c.Fence != 0, conclave.IfToken(find[conclave.Fence](c.Fence)))
	add(c.Space != "", conclave.InSpace(spaces[c.Space]))
	add(c.IsPrefix, conclave.Prefix())
	add(c.Present, conclave.Present())
	add(c.Quorum, conclave.RequireQuorum())
	add(c.Start != 0, conclave.Start(c.Start))
	if c.Permits != nil {
		add(true, conclave.Permits(*c.Permits))
	}
	if c.IfRevision != nil {
		add(true, conclave.IfRevision(*c.IfRevision))
	}
	if c.IfVersion != nil {
		add(true, conclave.IfVersion(*c.IfVersion))
	}
	return options
}

func (c *command) condition() conclave.Condition {
	key, relation := string(c.Key), relations[c.Relation]
	switch c.Kind {
	case "version":
		return conclave.VersionIs(key, relation, c.Number)
	case "revision":
		return conclave.RevisionIs(key, relation, c.Number)
	case "value":
		return conclave.ValueIs(key, relation, c.Value)
	case "unchanged":
		return conclave.Unchanged(key, string(c.End), c.Count, c.Number)
	case "held":
		return find[conclave.Fence](c.Fence)
	case "holds":
		return conclave.Holds(c.Name, c.Token)
	case "leads":
		return conclave.Leads(c.Name, c.Token)
	}
	panic("no condition: " + c.Kind)
}

func (c *command) op() conclave.Op {
	switch key := string(c.Key); c.Kind {
	case "put":
		return conclave.OpPut(key, c.Value, c.options()...)
	case "get":
		return conclave.OpGet(key)
	case "delete":
		return conclave.OpDelete(key)
	case "delete_all":
		return conclave.OpDeleteAll()
	case "delete_prefix":
		return conclave.OpDeletePrefix(key)
	case "delete_range":
		return conclave.OpDeleteRange(key, string(c.End))
	case "add":
		return conclave.OpAdd(key, c.Addend)
	}
	panic("no action: " + c.Kind)
}

func each[From, To any](all []From, convert func(*From) To) []To {
	converted := make([]To, len(all))
	for i := range all {
		converted[i] = convert(&all[i])
	}
	return converted
}

func (c *command) txn() conclave.Txn {
	return conclave.Txn{
		If:   each(c.Conditions, (*command).condition),
		Then: each(c.Success, (*command).op),
		Else: each(c.Failure, (*command).op),
	}
}

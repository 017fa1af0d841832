package conclave

import "context"

// A Txn is a transaction. If all conditions hold, the cluster executes Then, and otherwise Else:
// all actions in one revision, or none.
type Txn struct {
	If   []Condition
	Then []Op
	Else []Op
}

// An Outcome says what a transaction has done.
type Outcome struct {
	Succeeded bool     // all conditions were true
	Failed    int      // the position in If of a false condition; -1: none, or not known
	Revision  uint64   // of the changes
	Changed   int      // the number of changed keys
	Results   []Result // one for each action of the list that was executed
}

// A Result is that of one action.
type Result struct {
	Found    bool   // false if OpGet or OpDelete has found no key
	Value    []byte // of OpGet
	Version  uint64 // of the key
	Revision uint64 // of the key's last change
	Sum      int64  // of OpAdd. For a range or a prefix, the number of deleted keys
	// Err is rarely set: the action was executed, but a long answer could not be read in time. The
	// other fields may then be missing.
	Err error
}

// Transaction runs a transaction. A false condition is no error. If it has run, but a value or a sum
// could not be read, it returns [ErrUnknownOutcome] together with the rest of the Outcome.
func (c *Client) Transaction(ctx context.Context, txn Txn) (Outcome, error) {
	return c.transact(ctx, _CONCLAVE_AGENT_TRANSACT, txn)
}

// Commit is a transaction without Else. If a condition is false, it returns [ErrLockLost] for a
// lock, leadership or token, and otherwise [ErrConflict].
func (c *Client) Commit(ctx context.Context, conditions []Condition, ops ...Op) (Outcome, error) {
	return c.transact(ctx, _CONCLAVE_AGENT_COMMIT, Txn{If: conditions, Then: ops})
}

func (c *Client) transact(ctx context.Context, operation uint32, txn Txn) (Outcome, error) {
	r := newRequest(operation, "")
	r.addSteps(txn)
	a, err := c.call(ctx, &r)
	if err != nil {
		if a.err != nil && 0 <= a.step && a.step < len(r.steps) {
			a.err.Step, a.err.Name = a.step, r.steps[a.step].name
		}
		return Outcome{Failed: -1}, err
	}
	ran := txn.Else
	if a.succeeded {
		a.step, ran = -1, txn.Then
	}
	return Outcome{a.succeeded, a.step, a.revision, int(a.count), a.results}, lostRead(ran, a.results)
}

// A program that tests only the call's error must not take a lost value for an empty one.
func lostRead(ran []Op, results []Result) error {
	for i, result := range results {
		kind := ran[i].step.kind
		if result.Err != nil && (kind == _CONCLAVE_DO_GET || kind == _CONCLAVE_DO_ADD) {
			err := newError(_CONCLAVE_UNKNOWN, ran[i].step.name)
			err.Message = "The transaction has run, but this result could not be read afterwards."
			return err
		}
	}
	return nil
}

func (r *request) addSteps(txn Txn) {
	r.steps = make([]step, 0, len(txn.If)+len(txn.Then)+len(txn.Else))
	for _, condition := range txn.If {
		if condition == nil {
			r.refuse("A condition is nil.")
			return
		}
		r.steps = append(r.steps, condition.condition())
	}
	for _, op := range txn.Then {
		r.steps = append(r.steps, op.step)
	}
	for _, op := range txn.Else {
		op.step.flags |= _CONCLAVE_STEP_ELSE
		r.steps = append(r.steps, op.step)
	}
	for i := range r.steps {
		r.refuse(r.steps[i].problem)
	}
}

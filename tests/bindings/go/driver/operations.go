package main

import (
	"context"
	"io"
	"strings"
	"time"

	conclave "conclave.example/conclave.git/bindings/go"
)

// The result of an operation counts only without an error.
var operations = map[string]func(*command) (fields, error){
	"open": (*command).open, "lock": (*command).lock, "elect": (*command).elect,
	"lease": (*command).lease, "upgrade": (*command).upgrade, "race": (*command).race,
	"put": (*command).put, "transaction": (*command).transaction,
	"watch": (*command).watch, "observe": (*command).observe, "next": (*command).next,

	"close": func(c *command) (fields, error) { return nil, c.client.Close() },
	"alive": func(c *command) (fields, error) {
		c.client.Alive()
		return nil, nil
	},
	"block": func(*command) (fields, error) { return nil, nil }, // the package has no callbacks
	"held": func(c *command) (fields, error) {
		h := find[hold](c.Hold)
		return fields{"held": h.Held() || h.Context().Err() == nil}, nil
	},
	"release": func(c *command) (fields, error) { return nil, find[hold](c.Hold).Release(c.ctx) },
	"downgrade": func(c *command) (fields, error) {
		return nil, find[*conclave.Lock](c.Hold).Downgrade(c.ctx)
	},
	"give_back": func(c *command) (fields, error) {
		find[*conclave.Lock](c.Hold).GiveBack()
		return nil, nil
	},
	"proclaim": func(c *command) (fields, error) {
		return nil, find[*conclave.Leadership](c.Hold).Proclaim(c.ctx, c.Value)
	},
	"leader": func(c *command) (fields, error) {
		leader, found, err := c.client.Leader(c.ctx, c.Name)
		return fields{"found": found, "token": leader.Token, "value": hexBytes(leader.Value)}, err
	},
	"check": func(c *command) (fields, error) {
		valid, err := c.client.CheckToken(c.ctx, c.Name, c.Token, c.options()...)
		return fields{"valid": valid}, err
	},
	"get": func(c *command) (fields, error) {
		entry, found, err := c.client.Get(c.ctx, string(c.Key))
		result := entryFields(&entry)
		result["found"] = found
		return result, err
	},
	"keys": func(c *command) (fields, error) {
		return listingFields(c.client.Keys(c.ctx, string(c.Prefix)))
	},
	"scan": func(c *command) (fields, error) {
		return listingFields(c.client.Scan(c.ctx, string(c.Key), string(c.End)))
	},
	"delete": func(c *command) (fields, error) {
		found, err := c.client.Delete(c.ctx, string(c.Key), c.options()...)
		return fields{"found": found}, err
	},
	"add": func(c *command) (fields, error) {
		sum, err := c.client.Add(c.ctx, string(c.Key), c.Addend, c.options()...)
		return fields{"sum": sum}, err
	},
	"commit": func(c *command) (fields, error) {
		txn := c.txn()
		outcome, err := c.client.Commit(c.ctx, txn.If, txn.Then...)
		return fields{"revision": outcome.Revision}, err
	},
	"decide": func(c *command) (fields, error) {
		decision, err := c.client.Decide(c.ctx, c.Name, c.Value)
		return fields{"value": hexBytes(decision.Value), "ours": decision.Ours}, err
	},
	"decided": func(c *command) (fields, error) {
		decision, found, err := c.client.Decided(c.ctx, c.Name)
		return fields{"found": found, "value": hexBytes(decision.Value)}, err
	},
	"unwatch": func(c *command) (fields, error) { return nil, find[io.Closer](c.Watch).Close() },
	"cancel": func(c *command) (fields, error) {
		if cancel, runs := cancels.Load(c.Call); runs {
			cancel.(context.CancelFunc)()
		}
		return nil, nil
	},
	"invalid_text": func(c *command) (fields, error) {
		_, err := c.client.TryLock(c.ctx, "half of \xc3")
		return nil, err
	},
}

func (c *command) open() (fields, error) {
	client, err := conclave.Connect(c.ctx, conclave.Config{
		Endpoints:    strings.Split(c.Endpoints, ","),
		RevokeOnExit: c.Revokes,
		Credentials:  c.Credentials,
		Timeout:      duration(c.TimeoutMs),
		Watchdog:     duration(c.WatchdogMs),
	})
	known.Store(c.ID, client)
	return nil, err
}

func entryFields(e *conclave.Entry) fields {
	return fields{
		"key": hexBytes(e.Key), "value": hexBytes(e.Value),
		"version": e.Version, "created": e.Created, "modified": e.Modified,
	}
}

func listingFields(listing conclave.Listing, err error) (fields, error) {
	return fields{"entries": each(listing.Entries, entryFields), "revision": listing.Revision}, err
}

func (c *command) put() (fields, error) {
	put := c.client.Put
	if c.Sequential {
		put = c.client.PutSequential
	}
	w, err := put(c.ctx, string(c.Key), c.Value, c.options()...)
	return fields{"key": hexBytes(w.Key), "revision": w.Revision, "version": w.Version}, err
}

func (c *command) transaction() (fields, error) {
	outcome, err := c.client.Transaction(c.ctx, c.txn())
	results := each(outcome.Results, func(r *conclave.Result) fields {
		return fields{"found": r.Found, "value": hexBytes(r.Value), "version": r.Version, "sum": r.Sum}
	})
	return fields{
		"succeeded": outcome.Succeeded, "failed": outcome.Failed, "revision": outcome.Revision,
		"changed": outcome.Changed, "results": results,
	}, err
}

func (c *command) watch() (fields, error) {
	watch, err := c.client.Watch(c.ctx, string(c.Key), c.options()...)
	known.Store(c.ID, watch)
	return nil, err
}

func (c *command) observe() (fields, error) {
	observer, err := c.client.Observe(c.ctx, c.Name, c.options()...)
	known.Store(c.ID, observer)
	return nil, err
}

func (c *command) nextLeader(observer *conclave.Observer) (fields, error) {
	select {
	case leader, found := <-observer.Leaders():
		if !found {
			return fields{"found": false}, observer.Err()
		}
		return fields{
			"found": true, "known": !leader.Unknown,
			"token": leader.Token, "value": hexBytes(leader.Value),
		}, nil
	case <-time.After(duration(*c.WaitMs)):
		return fields{"found": false}, nil
	}
}

func (c *command) next() (fields, error) {
	if observer := find[*conclave.Observer](c.Watch); observer != nil {
		return c.nextLeader(observer)
	}
	watch := find[*conclave.Watch](c.Watch)
	select {
	case e, found := <-watch.Events():
		if !found {
			return fields{"found": false}, watch.Err()
		}
		return fields{
			"found": true, "what": e.What.String(), "key": hexBytes(e.Name),
			"value": hexBytes(e.Value), "revision": e.Revision, "token": e.Token,
		}, nil
	case <-time.After(duration(*c.WaitMs)):
		return fields{"found": false}, nil
	}
}

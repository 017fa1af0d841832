package conclave

import (
	"context"
	"fmt"
)

// An Entry is a key as it was read.
type Entry struct {
	Key      string
	Value    []byte
	Version  uint64 // 1 after its creation; each change adds 1
	Created  uint64 // the revision that has created it
	Modified uint64 // the revision of its last change
	Lease    uint64 // the key ends with this lease; 0: none
}

// Written is the result of a put.
type Written struct {
	Key      string
	Version  uint64
	Revision uint64
}

// A Listing has keys in the order of their names.
type Listing struct {
	Entries []Entry
	// The keys are the state of this revision. Below feature level 15, a long list is read in
	// pages, and this is the revision of the first. A watch with Start(Revision+1) reports every
	// change that the list lacks.
	Revision uint64
}

// Get reads a key. It is no error if the key is missing.
func (c *Client) Get(ctx context.Context, key string) (entry Entry, found bool, err error) {
	r := newRequest(_CONCLAVE_AGENT_GET, key)
	a, found, err := c.ask(ctx, &r, _CONCLAVE_NOT_FOUND)
	if !found {
		return Entry{}, false, err
	}
	return a.entries[0], true, nil
}

// Keys reads all keys that begin with the prefix. It takes the option [NoValues].
func (c *Client) Keys(ctx context.Context, prefix string, options ...Option) (Listing, error) {
	r := newRequest(_CONCLAVE_AGENT_LIST, prefix)
	return c.list(ctx, &r, options)
}

// Scan reads all keys from start up to, but not including, end. An empty bound means no bound. It
// takes the option [NoValues].
func (c *Client) Scan(ctx context.Context, start, end string, options ...Option) (Listing, error) {
	r := newRequest(_CONCLAVE_AGENT_LIST, start)
	r.flags, r.value = _CONCLAVE_AGENT_RANGE, end
	return c.list(ctx, &r, options)
}

func (c *Client) list(ctx context.Context, r *request, options []Option) (Listing, error) {
	r.apply(options, optionNoValues)
	var listing Listing
	for {
		page, err := c.call(ctx, r)
		if err != nil {
			return Listing{}, err
		}
		if r.after == "" {
			listing.Revision = page.index
		}
		listing.Entries = append(listing.Entries, page.entries...)
		if !page.more || len(page.entries) == 0 {
			return listing, nil
		}
		r.after = page.entries[len(page.entries)-1].Key
	}
}

// Put writes a key. The value has at most 1.5 MiB.
//
// Options: [IfToken], [IfRevision] or [IfVersion], and [TTL] or [UnderLease].
func (c *Client) Put(
	ctx context.Context, key string, value []byte, options ...Option,
) (Written, error) {
	r := newRequest(_CONCLAVE_AGENT_PUT, key)
	r.setValue(value)
	r.apply(options, optionIfToken|optionIfRevision|optionIfVersion|optionTTL|optionUnderLease)
	a, err := c.call(ctx, &r)
	if err != nil {
		return Written{}, err
	}
	return Written{Key: key, Version: a.version, Revision: a.revision}, nil
}

// PutSequential creates a key whose name is the prefix and 20 digits, so that such keys sort by
// age. The value has at most 1,024 bytes. It takes the option [UnderLease].
func (c *Client) PutSequential(
	ctx context.Context, prefix string, value []byte, options ...Option,
) (Written, error) {
	r := newRequest(_CONCLAVE_AGENT_PUT, prefix)
	r.flags = _CONCLAVE_AGENT_SEQUENTIAL
	r.setValue(value)
	r.apply(options, optionUnderLease)
	a, err := c.call(ctx, &r)
	if err != nil {
		return Written{}, err
	}
	// The answer has the name as a C string, which would end at a zero byte of the prefix.
	key := fmt.Sprintf("%s%0*d", prefix, _CONCLAVE_SEQUENTIAL_DIGITS, a.revision)
	return Written{Key: key, Version: a.version, Revision: a.revision}, nil
}

// Delete deletes a key. It is no error if the key is missing.
//
// Options: [IfToken], and [IfRevision] or [IfVersion].
func (c *Client) Delete(ctx context.Context, key string, options ...Option) (found bool, err error) {
	r := newRequest(_CONCLAVE_AGENT_DELETE, key)
	r.apply(options, optionIfToken|optionIfRevision|optionIfVersion)
	_, found, err = c.ask(ctx, &r, _CONCLAVE_NOT_FOUND)
	return found, err
}

// Add adds to a key whose value is a decimal number, and returns the sum. A missing key counts as
// 0. It takes the option [IfToken].
func (c *Client) Add(ctx context.Context, key string, n int64, options ...Option) (int64, error) {
	r := newRequest(_CONCLAVE_AGENT_ADD, key)
	r.addend = n
	r.apply(options, optionIfToken)
	a, err := c.call(ctx, &r)
	if err != nil {
		return 0, err
	}
	return a.sum, nil
}

package main

import (
	"bytes"
	"fmt"
	"time"

	conclave "conclave.example/conclave.git/bindings/go"
)

type driver struct{ *conclave.Client }

func connect() driver { return driver{must(conclave.Connect(ctx, conclave.Config{}))} }

func (d driver) get() conclave.Entry {
	entry, found, err := d.Get(ctx, "key")
	check(err)
	expect(found, "the key")
	return entry
}

func (d driver) hold() int64 {
	lock := must(d.Lock(ctx, "held"))
	defer lock.Unlock()
	lost := lock.Context().Done()
	fmt.Println(0)
	<-lost
	return time.Now().UnixNano()
}

func (d driver) fence(r request) int64 {
	var fences []conclave.Condition
	for i := range r.size {
		lock := must(d.Lock(ctx, fmt.Sprint("fence/", i)))
		defer lock.Unlock()
		if r.size == 1 {
			return r.median(func() { must(d.Put(ctx, "key", []byte(small), conclave.IfToken(lock))) })
		}
		fences = append(fences, lock)
	}
	return r.median(func() { must(d.Commit(ctx, fences, conclave.OpPut("key", []byte(small)))) })
}

func (d driver) serve(r request) int64 {
	value := bytes.Repeat([]byte("v"), r.size)
	switch r.operation {
	case "hold":
		return d.hold()
	case "fence":
		return d.fence(r)
	case "lock":
		return r.median(func() { check(must(d.Lock(ctx, "lock")).Unlock()) })
	case "kept":
		return r.median(func() { check(must(d.Lock(ctx, "go", conclave.Keep(conclave.Forever))).Unlock()) })
	case "put":
		return r.median(func() { must(d.Put(ctx, "key", value)) })
	case "get":
		return r.median(func() { d.get() })
	case "cas":
		return r.median(func() { must(d.Put(ctx, "key", value, conclave.IfRevision(d.get().Modified))) })
	case "txn":
		return r.median(func() {
			var puts []conclave.Op
			for i := range r.size {
				puts = append(puts, conclave.OpPut(fmt.Sprint("txn/", i), []byte(small)))
			}
			must(d.Commit(ctx, nil, puts...))
		})
	case "list":
		return r.median(func() { expect(len(must(d.Keys(ctx, r.prefix())).Entries) == listedKeys, "all keys") })
	case "delete":
		return r.median(func() { must(d.Commit(ctx, nil, conclave.OpDeletePrefix(r.prefix()))) })
	case "watch":
		watch := must(d.Watch(ctx, "watched"))
		defer watch.Close()
		return r.median(func() {
			must(d.Put(ctx, "watched", []byte(small)))
			expect((<-watch.Events()).Name == "watched", "an event")
		})
	}
	return -1
}

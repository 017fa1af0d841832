package conclave_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	conclave "conclave.example/conclave.git/bindings/go"
)

func Example() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	client, err := conclave.Connect(ctx, conclave.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	lock, err := client.Lock(ctx, "{report}")
	if err != nil {
		log.Fatal(err)
	}
	_, err = client.Put(lock.Context(), "{report}/state", []byte("done"), conclave.IfToken(lock))
	fmt.Println(errors.Join(err, lock.Unlock()))
	// Output: <nil>
}

func ExampleClient_TryLock() {
	for range 2 {
		lock, err := client.TryLock(ctx, "printer", conclave.TTL(time.Minute))
		if errors.Is(err, conclave.ErrBusy) {
			fmt.Println("taken")
			continue
		} else if err != nil {
			log.Fatal(err)
		}
		defer lock.Unlock()
		fmt.Println("ours")
	}
	// Output:
	// ours
	// taken
}

func ExampleHold_Context() {
	policy := conclave.WithPolicy(conclave.PolicyPreempt)
	standby, err := client.Elect(ctx, "primary", []byte("standby"), policy, conclave.Priority(1))
	if err != nil {
		log.Fatal(err)
	}
	defer standby.Resign()
	preferred, err := client.Elect(ctx, "primary", []byte("preferred"), policy, conclave.Priority(2))
	if err != nil {
		log.Fatal(err)
	}
	defer preferred.Resign()

	<-standby.Context().Done()
	fmt.Println(errors.Is(context.Cause(standby.Context()), conclave.ErrLockLost))
	// Output: true
}

func ExampleClient_Lease() {
	lease, err := client.Lease(ctx, "workers/7", conclave.TTL(time.Minute))
	if err != nil {
		log.Fatal(err)
	}
	defer lease.Close() // deletes the key
	if _, err := client.Put(ctx, "workers/7", []byte("ready"), conclave.UnderLease(lease)); err != nil {
		log.Fatal(err)
	}
	entry, found, err := client.Get(ctx, "workers/7")
	fmt.Println(found, entry.Lease == lease.ID(), err)
	// Output: true true <nil>
}

func ExampleClient_Transaction() {
	if _, err := client.Put(ctx, "{shop}/apples", []byte("10")); err != nil {
		log.Fatal(err)
	}
	outcome, err := client.Transaction(ctx, conclave.Txn{
		If:   []conclave.Condition{conclave.ValueIs("{shop}/apples", conclave.Equal, []byte("10"))},
		Then: []conclave.Op{conclave.OpAdd("{shop}/apples", -3), conclave.OpAdd("{shop}/sold", 3)},
		Else: []conclave.Op{conclave.OpGet("{shop}/apples")},
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(outcome.Succeeded, outcome.Results[0].Sum)
	// Output: true 7
}

func ExampleClient_Watch() {
	if _, err := client.Put(ctx, "{config}/mode", []byte("blue")); err != nil {
		log.Fatal(err)
	}
	watch, err := client.Watch(ctx, "{config}/", conclave.Prefix(), conclave.Present())
	if err != nil {
		log.Fatal(err)
	}
	for event := range watch.Events() {
		fmt.Printf("%v %s %s\n", event.What, event.Name, event.Value)
		watch.Close() // a real program would go on
	}
	if err := watch.Err(); err != nil {
		log.Fatal(err)
	}
	// Output: put {config}/mode blue
}

func ExampleError() {
	_, err := client.Put(ctx, "missing", []byte("new"), conclave.IfRevision(3))
	var e *conclave.Error
	if errors.As(err, &e) {
		fmt.Println(e.Kind, "with revision", e.Revision)
	}
	// Output: conflict with revision 0
}

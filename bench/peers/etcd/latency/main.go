// latency prints the median microseconds of a put of 16 bytes, or of acquiring a free lock with
// clientv3/concurrency. It sends one request at a time.
//
//	latency HOST:PORT put|lock DURATION
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func put(client *clientv3.Client) func() time.Duration {
	return func() time.Duration {
		started := time.Now()
		_, err := client.Put(context.Background(), "latency", "0123456789abcdef")
		check(err)
		return time.Since(started)
	}
}

func lock(client *clientv3.Client) func() time.Duration {
	session, err := concurrency.NewSession(client)
	check(err)
	mutex := concurrency.NewMutex(session, "latency")
	return func() time.Duration {
		started := time.Now()
		check(mutex.Lock(context.Background()))
		took := time.Since(started)
		check(mutex.Unlock(context.Background()))
		return took
	}
}

func main() {
	duration, err := time.ParseDuration(os.Args[3])
	check(err)
	client, err := clientv3.New(clientv3.Config{Endpoints: os.Args[1:2]})
	check(err)
	operation := map[string]func(*clientv3.Client) func() time.Duration{"put": put, "lock": lock}[os.Args[2]](client)
	operation() // opens the connection
	times := []time.Duration{operation()}
	for started := time.Now(); time.Since(started) < duration; {
		times = append(times, operation())
	}
	slices.Sort(times)
	fmt.Println(times[len(times)/2].Seconds() * 1e6)
}

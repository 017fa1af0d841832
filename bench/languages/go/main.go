// What the drivers in Go share: see bench/languages/README.md. With conclave.go, this is the driver
// for Conclave, and with etcd.go the one for etcd.
package main

import (
	"context"
	"fmt"
	"log"
	"slices"
	"strings"
	"time"
)

const (
	samplesMax = 100_000
	listedKeys = 1000
)

var (
	ctx   = context.Background()
	small = strings.Repeat("v", 16)
)

type request struct {
	operation string
	size      int
	seconds   float64
}

func (r request) prefix() string { return fmt.Sprintf("list/%d/", r.size) }

func (r request) median(step func()) int64 {
	var samples []time.Duration
	start, now := time.Now(), time.Duration(0)
	for len(samples) == 0 || now.Seconds() < r.seconds && len(samples) < samplesMax {
		began := now
		step()
		now = time.Since(start)
		samples = append(samples, now-began)
	}
	slices.Sort(samples)
	return samples[len(samples)/2].Nanoseconds()
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](result T, err error) T {
	check(err)
	return result
}

func expect(isTrue bool, what string) {
	if !isTrue {
		log.Fatal("expected ", what)
	}
}

func main() {
	driver := connect()
	for r := (request{}); ; fmt.Println(driver.serve(r)) {
		if _, err := fmt.Scanln(&r.operation, &r.size, &r.seconds); err != nil {
			return
		}
	}
}

// differential sends the same random requests to a real etcd and to a gateway, and compares the replies.
// Both servers must be empty, and have no other clients.
//
// Requests are written with etcd's revisions, which rise by 1. revisions.go translates them for the gateway,
// and translates its replies back. tolerated.go lists all differences that are accepted.
package main

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// Watches are opened before a round, and their events are compared after it.
const requestsPerRound = 300

func main() {
	etcd := flag.String("etcd", "", "HOST:PORT of the real etcd")
	gateway := flag.String("gateway", "", "HOST:PORT of the gateway")
	requests := flag.Int("requests", 100000, "number of requests")
	seed := flag.Uint64("seed", 1, "the same seed gives the same requests")
	flag.Parse()

	p := newPair(*etcd, *gateway, *seed)
	g := &generator{Rand: rand.New(rand.NewPCG(*seed, 0)), history: &p.revisions}
	p.compare(&pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})
	// The two differ in what lies before the first change, so the history begins with a compaction.
	p.compare(g.plainPut())
	p.compare(g.plainPut())
	p.compare(&pb.CompactionRequest{Revision: p.revisions.newest()})

	var watches *watchPair
	for round := 0; p.sent < *requests; round++ {
		if round%20 == 0 {
			watches.close()
			watches = newWatchPair(p)
		}
		playRound(p, g, watches)
	}
	for _, outcome := range slices.Sorted(maps.Keys(p.outcomes)) {
		fmt.Printf("%8d  %s\n", p.outcomes[outcome], outcome)
	}
	fmt.Printf("seed %d: %d requests had the same replies\n", *seed, p.sent)
}

func playRound(p *pair, g *generator, watches *watchPair) {
	for range 4 {
		watches.create(g.watch())
	}
	for range requestsPerRound {
		p.compare(g.request())
	}
	p.compare(g.plainPut()) // etcd reports no progress while a watch begins in the future
	watches.compareEvents()
	for len(watches.open) > 12 {
		watches.cancel(watches.open[1+g.IntN(len(watches.open)-1)])
	}
	// Only now, because it depends on timing what a watch loses if it is behind during a compaction.
	if g.oneIn(3) {
		p.compare(&pb.CompactionRequest{Revision: g.pastRevision(), Physical: g.oneIn(4)})
	}
}

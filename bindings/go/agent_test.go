package conclave

import (
	"runtime"
	"sync/atomic"
	"testing"
	"time"
)

// Go packs tiny objects without pointers into one block, and runs their cleanups only when all of
// them are unreachable. An agent must be freed although its neighbour is still in use.
func TestAgentIsCollectedAlone(t *testing.T) {
	const count = 64
	var freed atomic.Int32
	var neighbours []*agent
	for range count {
		neighbours = append(neighbours, new(agent))
		runtime.AddCleanup(new(agent), func(int) { freed.Add(1) }, 0)
	}
	for end := time.Now().Add(time.Minute); freed.Load() < count; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%d of %d agents were freed", freed.Load(), count)
		}
		runtime.GC()
	}
	runtime.KeepAlive(neighbours)
}

package main

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const requestBytesMax = 3 << 19

// generator makes requests from few keys, values and leases, so that the requests often concern each other.
type generator struct {
	*rand.Rand
	history *revisions
}

var keys = func() []string {
	all := []string{"a", "a/", "a/1", "a/2", "a/3", "a/1/x", "a0", "b", "b/1", "b/2", "b/{c}", "é", " ", "\n",
		"\x00", "\x00\x00", "a\x00", "a\x00b", "a\xff", "\x80", "\xff", "\xff\xff", "\xff\x00"}
	// A key of more than 255 bytes is stored under its first 223 bytes and a hash, which has another order.
	for _, length := range []int{222, 223, 224, 255, 256, 300, 1100, 5000} {
		stem := strings.Repeat("l", length-1)
		all = append(all, stem+"\x00", stem+"l", stem+"z")
	}
	return all
}()

func pick[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }

func (g *generator) bytes(length int) []byte {
	random := make([]byte, length)
	rand.NewChaCha8([32]byte{byte(g.Uint32()), byte(g.Uint32()), byte(g.Uint32())}).Read(random)
	return random
}

func numberedKey(number int) []byte { return fmt.Appendf(nil, "n/%03d", number) }

func (g *generator) validKey() []byte {
	switch {
	case g.oneIn(40):
		return g.bytes(1 + g.IntN(400))
	case g.oneIn(10):
		return numberedKey(g.IntN(200))
	}
	return []byte(pick(g, keys...))
}

func (g *generator) key() []byte {
	if g.oneIn(300) {
		return nil
	}
	return g.validKey()
}

// span returns one key, or with a chance of 1 in `rarity` a range, which may be empty.
func (g *generator) span(rarity int) (key, end []byte) {
	key = g.key()
	if !g.oneIn(rarity) {
		return key, nil
	}
	switch g.IntN(10) {
	case 0:
		return pick(g, key, []byte{0}), []byte{0}
	case 1:
		return key, g.key()
	case 2, 3:
		if end = g.key(); bytes.Compare(key, end) > 0 && end != nil {
			return end, key
		}
		return key, end
	case 4, 5:
		key = key[:min(len(key), 1+g.IntN(2))]
	}
	return key, []byte(clientv3.GetPrefixRangeEnd(string(key)))
}

func (g *generator) value() []byte {
	switch {
	case g.oneIn(400):
		return g.bytes(g.IntN(200_000))
	case g.oneIn(30):
		return g.bytes(1024*(1+g.IntN(4)) + g.IntN(5) - 2)
	case g.oneIn(8):
		return g.bytes(700 + g.IntN(400))
	}
	return []byte(pick(g, "", "0", "1", "2", "10", "\x00", "\xff\xfe", "some text"))
}

// hugeValue stays away from the limit itself, because etcd counts some bytes of its own with a request.
func (g *generator) hugeValue(key []byte) []byte {
	return g.bytes(pick(g, g.IntN(requestBytesMax-8000), requestBytesMax-len(key)-100, requestBytesMax+1, 2<<20))
}

func (g *generator) lease() int64 {
	return pick[int64](g, 1, 2, 3, 255, 1<<32, 0x694d7a6b3c2f1e05, math.MaxInt64, -7)
}

func (g *generator) pastRevision() int64 {
	newest := g.history.newest()
	return max(g.history.compacted, newest-g.Int64N(pick[int64](g, 3, 30, 300)))
}

func (g *generator) compactedRevision() int64 { return max(2, g.history.compacted-g.Int64N(3)) }

func (g *generator) revision() int64 {
	if g.oneIn(8) {
		return pick(g, -1, farFuture, g.compactedRevision())
	}
	return g.pastRevision()
}

// sometimes returns the number with a chance of 1 in n, and otherwise 0.
func (g *generator) sometimes(n int, number int64) int64 {
	if g.oneIn(n) {
		return number
	}
	return 0
}

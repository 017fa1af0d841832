package main

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

func (g *generator) request() proto.Message {
	switch n := g.IntN(1000); {
	case n < 230:
		return g.rangeRequest()
	case n < 280:
		return g.streamedRange()
	case n < 285:
		return &pb.RangeRequest{Key: g.key(), Revision: g.history.newest() + 1}
	case n < 580:
		return g.put()
	case n < 581:
		key := g.validKey()
		return &pb.PutRequest{Key: key, Value: g.hugeValue(key), PrevKv: g.oneIn(2)}
	case n < 630:
		return g.deleteRange()
	case n < 900:
		return g.txn(0)
	case n < 903:
		return g.longTxn()
	case n < 908:
		return &pb.CompactionRequest{Revision: pick(g, 0, g.compactedRevision(), g.history.newest()+1, farFuture)}
	}
	return g.leaseRequest()
}

func (g *generator) rangeRequest() *pb.RangeRequest {
	r := &pb.RangeRequest{
		Limit:        g.sometimes(3, pick[int64](g, -1, 1, 1, 2, 3, 10, 1000)),
		Revision:     g.sometimes(4, g.revision()),
		Serializable: g.oneIn(4), KeysOnly: g.oneIn(5), CountOnly: g.oneIn(10),
		MinModRevision: g.sometimes(15, g.revision()), MinCreateRevision: g.sometimes(15, g.revision()),
		MaxModRevision: g.sometimes(15, g.revision()), MaxCreateRevision: g.sometimes(15, g.revision()),
	}
	r.Key, r.RangeEnd = g.span(pick(g, 1, 2))
	if g.oneIn(3) { // rarely with an invalid number
		r.SortOrder = pb.RangeRequest_SortOrder(g.Int64N(3) + g.sometimes(100, 3))
		r.SortTarget = pb.RangeRequest_SortTarget(g.Int64N(5) + g.sometimes(100, 5))
	}
	return r
}

func (g *generator) streamedRange() streamedRange {
	r := g.rangeRequest()
	// With these, etcd's result depends on the size of its chunks.
	r.Limit, r.Revision = max(r.Limit, 0), max(r.Revision, 0)
	if r.SortOrder == pb.RangeRequest_NONE {
		r.SortTarget = pb.RangeRequest_KEY
	}
	return streamedRange{r}
}

func (g *generator) plainPut() *pb.PutRequest {
	return &pb.PutRequest{Key: g.validKey(), Value: g.value()}
}

func (g *generator) put() *pb.PutRequest {
	r := &pb.PutRequest{Key: g.key(), Value: g.value(), Lease: g.sometimes(5, g.lease()),
		PrevKv: g.oneIn(3), IgnoreValue: g.oneIn(15), IgnoreLease: g.oneIn(15)}
	if r.IgnoreValue && !g.oneIn(10) {
		r.Value = nil
	}
	return r
}

func (g *generator) deleteRange() *pb.DeleteRangeRequest {
	key, end := g.span(5)
	return &pb.DeleteRangeRequest{Key: key, RangeEnd: end, PrevKv: g.oneIn(2)}
}

func (g *generator) comparison() *pb.Compare {
	c := &pb.Compare{Result: pb.Compare_CompareResult(g.IntN(4)), Target: pb.Compare_CompareTarget(g.IntN(5))}
	c.Key, c.RangeEnd = g.span(4)
	switch c.Target {
	case pb.Compare_VERSION:
		c.TargetUnion = &pb.Compare_Version{Version: g.Int64N(4)}
	case pb.Compare_CREATE:
		c.TargetUnion = &pb.Compare_CreateRevision{CreateRevision: g.sometimes(2, g.revision())}
	case pb.Compare_MOD:
		c.TargetUnion = &pb.Compare_ModRevision{ModRevision: g.sometimes(2, g.revision())}
	case pb.Compare_VALUE:
		c.TargetUnion = &pb.Compare_Value{Value: g.value()}
	case pb.Compare_LEASE:
		c.TargetUnion = &pb.Compare_Lease{Lease: g.sometimes(2, g.lease())}
	}
	if g.oneIn(30) { // the operand is missing, or belongs to another target
		c.TargetUnion = pick(g, &pb.Compare{}, &pb.Compare{TargetUnion: &pb.Compare_Version{Version: 1}}).TargetUnion
	}
	return c
}

func (g *generator) operation(depth int) *pb.RequestOp {
	switch n := g.IntN(500); {
	case n < 1:
		return &pb.RequestOp{}
	case n < 170:
		return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: g.rangeRequest()}}
	case n < 240:
		return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: g.deleteRange()}}
	case n < 300 && depth < 3:
		return &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: g.txn(depth + 1)}}
	}
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: g.put()}}
}

func (g *generator) txn(depth int) *pb.TxnRequest {
	for {
		r := &pb.TxnRequest{}
		for range pick(g, 0, 1, 1, 1, 2, 3) {
			r.Compare = append(r.Compare, g.comparison())
		}
		for range g.IntN(5) {
			r.Success = append(r.Success, g.operation(depth))
		}
		for range g.IntN(4) {
			r.Failure = append(r.Failure, g.operation(depth))
		}
		if !changesKeyTwice(r.Success) && !changesKeyTwice(r.Failure) {
			return r
		}
	}
}

// longTxn has about as many operations as are allowed. Those of a nested transaction count too.
func (g *generator) longTxn() *pb.TxnRequest {
	r := &pb.TxnRequest{}
	for _, number := range g.Perm(200)[:pick(g, 60, 127, 128, 129)] {
		put := &pb.PutRequest{Key: numberedKey(number), Value: g.value(), PrevKv: g.oneIn(4)}
		r.Success = append(r.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
		r.Compare = append(r.Compare, &pb.Compare{Key: put.Key, Target: pb.Compare_MOD, Result: pb.Compare_LESS,
			TargetUnion: &pb.Compare_ModRevision{ModRevision: g.history.newest() + 1}})
	}
	if g.oneIn(3) {
		return &pb.TxnRequest{Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestTxn{RequestTxn: r}}}}
	}
	return r
}

// No lease expires during a run.
func (g *generator) leaseRequest() proto.Message {
	switch n := g.IntN(10); {
	case n < 4:
		return &pb.LeaseGrantRequest{ID: g.lease(), TTL: pick[int64](g, 7200, 86400, 100_000_000, 9_000_000_001)}
	case n < 5:
		return &pb.LeaseRevokeRequest{ID: g.lease()}
	case n < 7:
		return &pb.LeaseKeepAliveRequest{ID: g.lease()}
	case n < 9:
		return &pb.LeaseTimeToLiveRequest{ID: g.lease(), Keys: g.oneIn(2)}
	}
	return &pb.LeaseLeasesRequest{}
}

func (g *generator) watch() *pb.WatchCreateRequest {
	r := &pb.WatchCreateRequest{PrevKv: g.oneIn(2), Fragment: g.oneIn(3), ProgressNotify: g.oneIn(4),
		WatchId: g.sometimes(3, 1+g.Int64N(30))}
	r.Key, r.RangeEnd = g.span(pick(g, 1, 2))
	r.StartRevision = g.sometimes(2, pick(g, g.pastRevision(), g.pastRevision(), g.history.newest()+1,
		g.compactedRevision(), g.sometimes(4, -1)))
	for range pick(g, 0, 0, 0, 1, 1, 2) {
		r.Filters = append(r.Filters, pb.WatchCreateRequest_FilterType(g.IntN(2)))
	}
	return r
}

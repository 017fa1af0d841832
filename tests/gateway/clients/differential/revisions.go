package main

import (
	"math/rand/v2"
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// A revision that neither server ever reaches.
const farFuture = 1 << 62

// revisions maps etcd's revisions to the gateway's by their order.
type revisions struct {
	gateway   []int64 // element i belongs to etcd's revision i + 1
	compacted int64   // in etcd's numbers
	gaps      *rand.Rand
}

func (r *revisions) newest() int64 { return int64(len(r.gateway)) }

// learn takes the revisions in the headers of two replies. A wrong one is not stored, so the replies will differ.
func (r *revisions) learn(etcd, gateway int64) {
	if etcd == r.newest()+1 && gateway > r.exact(etcd-1) {
		r.gateway = append(r.gateway, gateway)
	}
}

func (r *revisions) exact(etcd int64) int64 {
	switch {
	case etcd <= 0 || etcd == farFuture:
		return etcd
	case etcd > r.newest():
		return r.exact(r.newest()) + etcd - r.newest()
	}
	return r.gateway[etcd-1]
}

// near returns the gateway's revision, or a number in the gap to its neighbor: clients add and subtract 1.
func (r *revisions) near(etcd, neighbor int64) int64 {
	own := r.exact(etcd)
	if min(etcd, neighbor) < r.compacted || max(etcd, neighbor) > r.newest() || r.gaps.IntN(2) == 0 {
		return own
	}
	direction := neighbor - etcd
	return own + direction*r.gaps.Int64N(direction*(r.exact(neighbor)-own))
}

func (r *revisions) requestForGateway(request proto.Message) proto.Message {
	return withNumbers(request, func(field protoreflect.FieldDescriptor, value int64) int64 {
		switch field.Name() {
		case "max_mod_revision", "max_create_revision":
			return r.near(value, value+1)
		case "min_mod_revision", "min_create_revision", "start_revision":
			return r.near(value, value-1)
		case "create_revision", "mod_revision":
			return r.exact(value)
		case "revision":
			if field.Parent().Name() == "RangeRequest" {
				return r.near(value, value+1)
			}
			return r.exact(value)
		}
		return value
	})
}

// replyFromGateway translates a reply. A revision that etcd does not have becomes negative.
func (r *revisions) replyFromGateway(reply proto.Message) proto.Message {
	return withNumbers(reply, func(field protoreflect.FieldDescriptor, value int64) int64 {
		switch field.Name() {
		case "revision", "create_revision", "mod_revision", "compact_revision":
			if i, found := slices.BinarySearch(r.gateway, value); found {
				return int64(i) + 1
			}
			return -value
		}
		return value
	})
}

// withNumbers returns a copy in which each int64 that is set has been replaced.
func withNumbers(message proto.Message, replace func(protoreflect.FieldDescriptor, int64) int64) proto.Message {
	message = proto.Clone(message)
	eachMessage(message.ProtoReflect(), func(m protoreflect.Message) {
		m.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
			if field.Kind() == protoreflect.Int64Kind {
				m.Set(field, protoreflect.ValueOfInt64(replace(field, value.Int())))
			}
			return true
		})
	})
	return message
}

// eachMessage visits a message, and then all messages in it.
func eachMessage(m protoreflect.Message, visit func(protoreflect.Message)) {
	visit(m)
	m.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		switch {
		case field.Message() == nil:
		case field.IsList():
			for i := range value.List().Len() {
				eachMessage(value.List().Get(i).Message(), visit)
			}
		default:
			eachMessage(value.Message(), visit)
		}
		return true
	})
}

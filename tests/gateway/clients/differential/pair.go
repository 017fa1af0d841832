package main

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"os"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// pair sends each request to both servers, and ends the program at the first difference.
type pair struct {
	etcd, gateway *server
	revisions     revisions
	seed          uint64
	sent          int
	outcomes      map[string]int          // shows what the requests have covered
	changes       map[int64]proto.Message // the request of each revision since the last comparison of events
}

type withHeader interface{ GetHeader() *pb.ResponseHeader }

func newPair(etcd, gateway string, seed uint64) *pair {
	return &pair{etcd: dial(etcd), gateway: dial(gateway), seed: seed, outcomes: map[string]int{},
		changes: map[int64]proto.Message{}, revisions: revisions{gaps: rand.New(rand.NewPCG(seed, 1))}}
}

func (p *pair) compare(request proto.Message) {
	method := string(request.ProtoReflect().Descriptor().Name())
	inner, streamed := request.(streamedRange)
	if streamed {
		request, method = inner.RangeRequest, "RangeStream"
	}
	p.sent++
	var want proto.Message
	wantError := make(chan error)
	go func() {
		var err error
		want, err = p.etcd.call(request, streamed)
		wantError <- err
	}()
	got, gotError := p.gateway.call(p.revisions.requestForGateway(request), streamed)
	if err := <-wantError; err != nil || gotError != nil {
		p.compareErrors(method, request, outcome(want, err), outcome(got, gotError), err)
		return
	}
	revision := want.(withHeader).GetHeader().GetRevision()
	if revision > p.revisions.newest() {
		p.changes[revision] = request
	}
	p.revisions.learn(revision, got.(withHeader).GetHeader().GetRevision())
	p.compareReplies(method, request, want, got)
	if compaction, ok := request.(*pb.CompactionRequest); ok {
		p.revisions.compacted = compaction.Revision
	}
}

func outcome(reply proto.Message, err error) string {
	if err != nil {
		return fmt.Sprintf("%s: %s", status.Code(err), status.Convert(err).Message())
	}
	return show(reply)
}

func (p *pair) compareErrors(method string, request proto.Message, want, got string, err error) {
	if want != got || status.Code(err) == codes.DeadlineExceeded {
		p.fail(method, request, want, got)
	}
	if status.Code(err) == codes.ResourceExhausted { // the text has the size
		want = codes.ResourceExhausted.String()
	}
	p.outcomes[method+": "+want]++
}

func (p *pair) compareReplies(method string, request, want, got proto.Message) {
	got = p.revisions.replyFromGateway(got)
	tolerate(request, want)
	tolerate(request, got)
	if !proto.Equal(want, got) {
		if watched, ok := want.(*pb.WatchResponse); ok && len(watched.Events) > 0 {
			if change := p.changes[watched.Events[0].Kv.ModRevision]; change != nil {
				fmt.Printf("An event of this request differs: %s\n", show(change))
			}
		}
		p.fail(method, request, show(want), show(got))
	}
	p.outcomes[method]++
}

func (p *pair) fail(method string, request proto.Message, want, got string) {
	same := 0
	for same < min(len(want), len(got)) && want[same] == got[same] {
		same++
	}
	fmt.Printf("seed %d: the replies to request %d differ. Revisions are etcd's: %d is the newest, %d is compacted.\n",
		p.seed, p.sent, p.revisions.newest(), p.revisions.compacted)
	fmt.Printf("%s: %s\n\netcd:    %s\n\ngateway: %s\n\n", method, show(request), want, got)
	from := max(0, same-200)
	fmt.Printf("At the first difference:\netcd:    %.400s\ngateway: %.400s\n", want[from:], got[from:])
	os.Exit(1)
}

// show prints a message on one line, with long keys and values shortened.
func show(message proto.Message) string {
	message = proto.Clone(message)
	eachMessage(message.ProtoReflect(), func(m protoreflect.Message) {
		m.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
			if field.Kind() == protoreflect.BytesKind && !field.IsList() && len(value.Bytes()) > 40 {
				long := value.Bytes()
				hash := sha256.Sum256(long)
				short := fmt.Appendf(nil, "%s...%s (%d bytes, %x)", long[:4], long[len(long)-4:], len(long), hash[:3])
				m.Set(field, protoreflect.ValueOfBytes(short))
			}
			return true
		})
	})
	return prototext.MarshalOptions{}.Format(message)
}

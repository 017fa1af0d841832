// The driver of the Go client. tests/bindings/README.md has the protocol.
package main

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"log"
	"os"
	"sync"

	conclave "conclave.example/conclave.git/bindings/go"
)

// hexBytes is hexadecimal in JSON.
type hexBytes []byte

func (h hexBytes) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, h), nil }

func (h *hexBytes) UnmarshalText(text []byte) (err error) {
	*h, err = hex.AppendDecode(nil, text)
	return err
}

// A command has the fields of all commands, and of the steps of transactions.
type command struct {
	ID, Client, Hold, Watch, Call, Fence, Lease int
	Op, Kind, Name, Note                        string
	Endpoints, Credentials                      string
	Policy, Space, Relation                     string
	Names                                       []string
	Key, End, Value, Prefix                     hexBytes
	Shared, Election, Sequential, Present       bool
	Token, Number, Start                        uint64
	Addend                                      int64
	Count                                       int
	Priority                                    uint32
	Permits                                     *int
	Conditions, Success, Failure                []command

	IfRevision *uint64 `json:"if_revision"`
	IfVersion  *uint64 `json:"if_version"`
	IsPrefix   bool    `json:"is_prefix"`
	TellWanted bool    `json:"tell_wanted"`
	Quorum     bool    `json:"require_quorum"`
	Revokes    bool    `json:"revoke_on_exit"`
	OnLost     string  `json:"on_lost"`
	TimeoutMs  int64   `json:"timeout_ms"`
	WatchdogMs int64   `json:"watchdog_ms"`
	SleepMs    int64   `json:"sleep_ms"`
	WaitMs     *int64  `json:"wait_ms"`
	KeepMs     *int64  `json:"keep_ms"`
	TTLMs      *int64  `json:"ttl_ms"`
	MarginMs   *int64  `json:"margin_ms"`
	DelayMs    *int64  `json:"delay_ms"`

	ctx    context.Context
	client *conclave.Client
}

type fields map[string]any

var (
	known   sync.Map // clients, holds and watches, by the id of their command
	cancels sync.Map // of the commands that run
	writing sync.Mutex
)

// find returns the zero value if there is no such thing.
func find[T any](id int) T {
	found, _ := known.Load(id)
	typed, _ := found.(T)
	return typed
}

func write(line fields) {
	writing.Lock()
	defer writing.Unlock()
	if err := json.NewEncoder(os.Stdout).Encode(line); err != nil {
		log.Fatal(err)
	}
}

var kinds = map[conclave.Kind]string{
	conclave.ErrInvalidArgument: "invalid_argument",
	conclave.ErrBusy:            "busy",
	conclave.ErrLockLost:        "lock_lost",
	conclave.ErrUnavailable:     "unavailable",
	conclave.ErrUnknownOutcome:  "unknown_outcome",
	conclave.ErrConflict:        "conflict",
	conclave.ErrNotFound:        "not_found",
	conclave.ErrMismatch:        "mismatch",
	conclave.ErrFull:            "full",
	conclave.ErrCompacted:       "compacted",
	conclave.ErrDenied:          "denied",
	conclave.ErrClosed:          "closed",
	conclave.ErrCanceled:        "cancelled",
	conclave.ErrOther:           "other",
}

func answer(c *command) {
	defer cancels.Delete(c.ID)
	c.client = find[*conclave.Client](c.Client)
	result, err := operations[c.Op](c)
	var failure *conclave.Error
	if errors.As(err, &failure) {
		result = fields{"error": kinds[failure.Kind], "status": failure.Status, "message": err.Error()}
	} else if err != nil {
		log.Fatalf("%s has returned a %T: %v", c.Op, err, err)
	} else if result == nil {
		result = fields{}
	}
	result["id"] = c.ID
	write(result)
}

func main() {
	for input := json.NewDecoder(os.Stdin); ; {
		c := new(command)
		if err := input.Decode(c); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		c.ctx = ctx
		cancels.Store(c.ID, cancel)
		go answer(c)
	}
}

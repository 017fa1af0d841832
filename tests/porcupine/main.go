// Checks histories with Porcupine. It reads the JSON lines that `sim --history` writes. For each name
// it searches for an order of the operations that explains all answers. The models (lock.go, key.go)
// are written separately, from docs/reference/semantics.md. They share only the file format with the checkers of
// the simulator (tests/model/history.h).
//
// Porcupine knows only operations with an answer. So these become operations too, which may take
// effect at any time after a given moment, or never: a request without an answer, and the end of a
// lease, of a limited wait and of a lock-delay. They end after everything else, and their model has two
// outcomes: it happened, or it did not. An operation on several names (transactions, pages) is checked
// for each name separately.
//
//	porcupine FILE...        one line for each file: linearizable, not_linearizable or undecided
//
// Exit status: 0 if each verdict agrees with the second line of its file ("# refused by: ... porcupine
// ..."; without that line: linearizable), 1 if not or if none is decided, 2 if a file cannot be read.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"
)

const (
	statusOK         = 0
	statusQueued     = 1
	statusNotHolder  = 6
	statusWouldBlock = 7
	statusUnknown    = 16
	statusNoSession  = 17
	statusStale      = 18
	statusConflict   = 20
	statusNotFound   = 21
	never            = int64(1) << 62
	searchWork       = 40_000_000 // of a name, in comparisons of states; the same verdict on each machine
	stepWork         = 16
	longest          = 3000 // more operations of a name are not searched
)

// A part of a list: up to eight numbers, then a name, then a text. See tests/model/history.h.
type part struct {
	a, b, c, d, count, more, what, how int64
	name, text                         string
}

func (p *part) UnmarshalJSON(data []byte) error {
	var raw []json.RawMessage
	if err := json.Unmarshal(data, &raw); err != nil {
		return err
	}
	numbers := []*int64{&p.a, &p.b, &p.c, &p.d, &p.count, &p.more, &p.what, &p.how}
	texts := []*string{&p.name, &p.text}
	for _, item := range raw {
		if item[0] == '"' {
			if err := json.Unmarshal(item, texts[0]); err != nil {
				return err
			}
			texts = texts[1:]
			continue
		}
		if err := json.Unmarshal(item, numbers[0]); err != nil {
			return err
		}
		numbers = numbers[1:]
	}
	return nil
}

type record struct {
	Kind         string `json:"kind"`
	Client       int    `json:"client"`
	Op           string `json:"op"`
	Name         string `json:"name"`
	Mode         int64  `json:"mode"`
	Count        int64  `json:"count"`
	Lease        int64  `json:"lease"`
	Token        int64  `json:"token"`
	Amount       int64  `json:"amount"`
	Value        string `json:"value"`
	List         []part `json:"list"`
	Invoked      int64  `json:"invoked"`
	Returned     int64  `json:"returned"`
	Status       int    `json:"status"`
	AnswerToken  int64  `json:"answer_token"`
	AnswerAmount int64  `json:"answer_amount"`
	Answer       string `json:"answer"`
	Parts        []part `json:"parts"`
}

func (r *record) answered() bool {
	return r.Returned != 0 && r.Status != statusNoSession && r.Status != statusStale
}

// The same text in two spaces is two names.
type place struct{ space, name string }

var spaces = []string{"lock", "election", "key", "decision"}

func (r *record) space() string {
	switch r.Op {
	case "acquire":
		return "lock"
	case "campaign", "proclaim", "leader":
		return "election"
	case "put", "delete", "add", "raise", "range":
		return "key"
	case "decide":
		return "decision"
	}
	return spaces[r.Mode&3]
}

// Does the request concern this name? asked: its part for this name; nil: the whole request.
func (r *record) of(at place) (found bool, asked *part) {
	list, space := r.List, "lock"
	switch r.Op {
	case "txn":
		space = "key"
	case "acquire_all":
	case "list": // its keys are also recorded as transactions of gets
		return false, nil
	case "range":
		return at.space == "key" && r.answered() && r.Value == "" && strings.HasPrefix(at.name, r.Name), nil
	case "put":
		if r.Mode == putSequential {
			return at.space == "key" && r.completes(at.name), nil
		}
		return place{"key", r.Name} == at, nil
	default:
		return r.Name != "" && place{r.space(), r.Name} == at, nil
	}
	for i := range list {
		// A transaction may also compare tokens of locks. That says nothing about keys.
		if list[i].name == at.name && space == at.space && (r.Op != "txn" || list[i].what < 3 || list[i].what > 5) {
			return true, &list[i]
		}
	}
	return false, nil
}

// One operation as a model sees it.
type input struct {
	record  *record
	part    *part
	certain bool  // there was an answer
	branch  int64 // of a transaction: 1 then, 0 else
	delay   int64 // of a lease that ends
}

func load(path string) (records []record, refused bool, err error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, false, err
	}
	defer file.Close()
	lines := bufio.NewScanner(file)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		text := lines.Text()
		if words, found := strings.CutPrefix(text, "# refused by:"); found {
			refused = slices.Contains(strings.Fields(words), "porcupine")
		}
		if strings.HasPrefix(text, "#") {
			continue
		}
		var r record
		if err := json.Unmarshal([]byte(text), &r); err != nil {
			return nil, false, err
		}
		if r.Kind == "operation" && r.Op != "event" {
			records = append(records, r)
		}
	}
	return preferCalls(records), refused, lines.Err()
}

// A call is a transaction as its program saw it, whichever requests have carried it.
func preferCalls(records []record) []record {
	if !slices.ContainsFunc(records, func(r record) bool { return r.Op == "call" }) {
		return records
	}
	records = slices.DeleteFunc(records, func(r record) bool { return r.Op == "txn" })
	for i := range records {
		if records[i].Op == "call" {
			records[i].Op = "txn"
		}
	}
	return records
}

type lease struct{ end, delay int64 }

// The earliest end of a lease: its TTL after the start of its last acknowledged renewal.
func leases(records []record) map[int64]lease {
	all := map[int64]lease{}
	for i := range records {
		r := &records[i]
		if !r.answered() || r.Status != statusOK {
			continue
		}
		end := r.Invoked + r.AnswerAmount*1e6
		switch r.Op {
		case "lease_grant":
			all[r.AnswerToken] = lease{end, r.Token}
		case "lease_keepalive":
			all[r.Lease] = lease{max(all[r.Lease].end, end), all[r.Lease].delay}
		}
	}
	return all
}

// The operations that concern one name.
func gather(at place, records []record, known map[int64]lease) (operations []porcupine.Operation, answered int) {
	add := func(in input, from int64) {
		to := never
		if in.certain {
			to = in.record.Returned
			answered++
		}
		operations = append(operations, porcupine.Operation{
			ClientId: len(operations), Input: in, Call: from, Return: to})
	}
	bound := map[int64]bool{}
	for i := range records {
		r := &records[i]
		found, asked := r.of(at)
		if found && r.Op == "txn" {
			for _, action := range r.List {
				bound[action.a] = bound[action.a] || (action.what == opPut && action.name == at.name && action.a != 0)
			}
		} else if found && r.Lease != 0 && (asked != nil || r.Op == "acquire" || r.Op == "campaign" || r.Op == "put") {
			bound[r.Lease] = true
		}
	}
	for i := range records {
		r := &records[i]
		found, asked := r.of(at)
		if !found && !(r.Op == "lease_revoke" && bound[r.Lease]) {
			continue
		}
		in := input{record: r, part: asked, certain: r.answered(), branch: r.AnswerAmount, delay: known[r.Lease].delay}
		if in.certain || !slices.Contains(reads, r.Op) {
			add(in, r.Invoked)
		}
		if !in.certain && r.Op == "txn" {
			in.branch = 1
			add(in, r.Invoked)
		}
		if (r.Op == "acquire" || r.Op == "campaign") && r.Amount > 0 {
			add(input{record: &record{Op: "timeout", Lease: r.Lease}}, r.Invoked+r.Amount*999000)
		}
	}
	var numbers []int64
	for number, is := range bound {
		if is {
			numbers = append(numbers, number)
		}
	}
	slices.Sort(numbers) // the order decides how many steps the search takes
	for _, number := range numbers {
		add(input{record: &record{Op: "end", Lease: number}, delay: known[number].delay}, known[number].end)
		if known[number].delay > 0 {
			add(input{record: &record{Op: "delay", Lease: number}}, 0)
		}
	}
	return operations, answered
}

var reads = []string{"holders", "queue", "claim", "check", "leader", "get", "range"}

// A client that waits for several locks gets them when all are free, so the history of one name alone
// cannot explain the grant. The simulator checks these names by the order of its log.
func waitedForWithOthers(at place, records []record) bool {
	return slices.ContainsFunc(records, func(r record) bool {
		found, _ := r.of(at)
		return found && r.Op == "acquire_all" && r.Amount != 0
	})
}

// The model of a key has no clock. The simulator checks keys with a TTL by the order of its log.
func hasTTL(at place, records []record) bool {
	return at.space == "key" && slices.ContainsFunc(records, func(r record) bool {
		return r.Op == "txn" && slices.ContainsFunc(r.List, func(action part) bool {
			return action.what == opPut && action.name == at.name && action.b != 0
		})
	})
}

// After searchWork, the model refuses every operation, so that the search ends. Comparisons count too, because
// their number grows with the square of the possible states.
func search(model porcupine.NondeterministicModel, operations []porcupine.Operation) porcupine.CheckResult {
	step, equal, work := model.Step, model.Equal, 0
	model.Equal = func(a, b any) bool {
		work++
		return equal(a, b)
	}
	model.Step = func(state, input, output any) []any {
		if work += stepWork; work > searchWork {
			return nil
		}
		return step(state, input, output)
	}
	switch {
	case porcupine.CheckOperations(model.ToModel(), operations):
		return porcupine.Ok
	case work > searchWork:
		return porcupine.Unknown
	}
	return porcupine.Illegal
}

func checkHistory(records []record) (porcupine.CheckResult, string) {
	names := map[place]bool{}
	for i := range records {
		r := &records[i]
		if r.Name != "" && r.Op != "range" && r.Op != "list" && !(r.Op == "put" && r.Mode == putSequential) {
			names[place{r.space(), r.Name}] = true
		}
		for _, asked := range r.List {
			if asked.name != "" && r.Op == "acquire_all" {
				names[place{"lock", asked.name}] = true
			} else if asked.name != "" && (asked.what < 3 || asked.what > 4) {
				names[place{"key", asked.name}] = true
			}
		}
	}
	known := leases(records)
	result, where := porcupine.Ok, ""
	for at := range names {
		if waitedForWithOthers(at, records) || hasTTL(at, records) {
			continue
		}
		operations, answered := gather(at, records, known)
		model := lockModel(at.space == "election", known)
		if at.space == "key" || at.space == "decision" {
			model = keyModel(at.name)
		}
		one := porcupine.Unknown
		if answered <= longest {
			one = search(model, operations)
		}
		if one == porcupine.Illegal {
			return one, at.name
		}
		if one == porcupine.Unknown {
			result, where = one, at.name
		}
	}
	return result, where
}

func main() {
	wrong, undecided := 0, 0
	for _, path := range os.Args[1:] {
		records, refused, err := load(path)
		if err != nil {
			fmt.Fprintf(os.Stderr, "porcupine: %s: %v\n", path, err)
			os.Exit(2)
		}
		result, where := checkHistory(records)
		words := map[porcupine.CheckResult]string{porcupine.Ok: "linearizable",
			porcupine.Illegal: "not_linearizable " + where, porcupine.Unknown: "undecided " + where}
		verdict := words[result]
		if result == porcupine.Unknown {
			undecided++
		} else if refused != (result == porcupine.Illegal) {
			wrong++
			verdict += "   WRONG: the simulator's checker says otherwise"
		}
		fmt.Println(path, verdict)
	}
	fmt.Printf("%d histories, %d undecided, %d with another verdict\n", len(os.Args)-1, undecided, wrong)
	if wrong > 0 || undecided == len(os.Args)-1 {
		os.Exit(1)
	}
}

package conclave

import (
	"errors"
	"testing"
)

func TestALostValueFailsTheCall(t *testing.T) {
	results := []Result{{Found: true}, {Found: true, Err: ErrOther}}
	for _, op := range []Op{OpGet("job"), OpAdd("job", 1)} {
		if err := lostRead([]Op{OpGet("other"), op}, results); !errors.Is(err, ErrUnknownOutcome) {
			t.Fatalf("the error is %v", err)
		}
	}
	if err := lostRead([]Op{OpGet("job"), OpDelete("job")}, results); err != nil {
		t.Fatalf("a deletion has no value to lose, but the error is %v", err)
	}
}

package recording

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/linearizability"
)

// Operation is the JSON form of a client operation.
type Operation struct {
	Client  int           `json:"client"`
	Call    time.Duration `json:"call"`
	End     time.Duration `json:"end"`
	Text    string        `json:"text"`
	Outcome string        `json:"outcome"`
	Reply   string        `json:"reply"`
}

// lastOperations is the number of already completed operations that a Detail includes for context.
const lastOperations = 8

// Operations returns the client operations that are pending at any time between start and end,
// along with the last few that ended earlier.
func (r *Run) Operations(start, end time.Duration) []Operation {
	all := r.Result.Operations // sorted by invocation time
	shown, called := []Operation{}, 0
	for called < len(all) && all[called].Called <= end {
		called++
	}
	before := lastOperations
	for i := called - 1; i >= 0; i-- {
		o := all[i]
		if o.Ended < start {
			if before == 0 {
				continue
			}
			before--
		}
		o = r.Result.Readable(o)
		one := Operation{Client: o.Machine - 1, Call: o.Called, End: o.Ended, Text: fmt.Sprint(o.Input), Outcome: o.Outcome.String()}
		if o.Key != "" {
			one.Text = o.Key + ": " + one.Text
		}
		if o.Outcome == linearizability.OutcomeOK {
			one.Reply = o.Answer()
		}
		shown = append(shown, one)
	}
	slices.Reverse(shown)
	return shown
}

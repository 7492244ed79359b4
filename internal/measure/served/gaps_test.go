package served

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab/workload"
	"quorumlab/linearizability"
)

// succeeded returns a successful operation of a client. Times are in milliseconds.
func succeeded(client int, called, ended time.Duration) workload.Operation {
	return workload.Operation{Machine: client, Outcome: linearizability.OutcomeOK, Called: called * ms, Ended: ended * ms}
}

// unanswered is like succeeded, but the client receives no response.
func unanswered(client int, called, ended time.Duration) workload.Operation {
	o := succeeded(client, called, ended)
	o.Outcome = linearizability.OutcomeUnknown
	return o
}

// runOf is like runWith, but takes the operations that follow one prompt operation.
func runOf(crashes []Crash, operations ...workload.Operation) *Run {
	h := runWith(nil).History
	h.Operations = append([]workload.Operation{succeeded(1, 500, 508)}, operations...)
	h.ClientCrashes = crashes
	return New(h)
}

func TestGapsExcludeTimeInWhichClientsAreDown(t *testing.T) {
	crashes := []Crash{{workload.ClientID(1), 1010 * ms}, {workload.ClientID(1), 3010 * ms}}
	gap := func(start, end time.Duration) Gap { return Gap{Span: Span{start * ms, end * ms}} }
	for name, c := range map[string]struct {
		operations []workload.Operation
		want       []Gap
	}{
		"responses out of order": {
			[]workload.Operation{unanswered(1, 1000, 2000), succeeded(1, 2000, 2009), succeeded(2, 2001, 2008)},
			[]Gap{gap(1000, 1010), gap(2000, 2008), gap(2008, 2009)},
		},
		"slow response": {
			[]workload.Operation{unanswered(1, 1000, 1200), succeeded(1, 1200, 2900)},
			[]Gap{gap(1000, 1010), gap(1200, 2900)},
		},
		"two crashes": {
			[]workload.Operation{unanswered(1, 1000, 3000), unanswered(1, 3000, 5000), succeeded(1, 5000, 5008)},
			[]Gap{gap(1000, 1010), gap(3000, 3010), gap(5000, 5008)},
		},
		"no later response": {
			[]workload.Operation{unanswered(1, 1000, 4000), unanswered(1, 4000, 6000)},
			[]Gap{gap(1000, 1010), {Span{4000 * ms, 6000 * ms}, true}},
		},
		"crash after giving up": {
			[]workload.Operation{unanswered(1, 2000, 3000), unanswered(1, 5000, 6000), succeeded(1, 6000, 6008)},
			[]Gap{gap(2000, 3000), gap(5000, 6008)},
		},
		"another client gives up later": {
			[]workload.Operation{unanswered(2, 1000, 2500), unanswered(1, 1005, 2000), succeeded(1, 2000, 2600)},
			[]Gap{gap(1000, 2600)},
		},
		"another client waits": {
			[]workload.Operation{unanswered(1, 1000, 2000), succeeded(2, 1005, 2008), succeeded(1, 2000, 2008)},
			[]Gap{gap(1000, 2008)},
		},
	} {
		assert.Equal(t, c.want, runOf(crashes, c.operations...).Gaps()[1:], name)
	}
}

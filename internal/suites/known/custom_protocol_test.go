package known

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"quorumlab/examples/abd"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/scenarios/comparison"
)

// register runs ABD, a protocol without a leader, with clients that only write.
func register(rate float64) setup {
	write := func(_ *rand.Rand, number int) lab.Invocation {
		value := fmt.Sprintf("v%d", number)
		return lab.Invocation{
			Input: linearizability.Write{Value: value}, Command: abd.Write(value),
			Output: func([]byte) (any, error) { return nil, nil },
		}
	}
	p := lab.Protocol{
		Name: "abd", Guarantees: lab.Guarantees{NoLeader: true},
		Server: func(servers []node.ID, _ func() rsm.StateMachine, _ lab.Settings) node.Factory {
			return func(env node.Env) node.Handler { return abd.New(env, servers) }
		},
	}
	w := lab.Workload{Name: "abd", Model: linearizability.Register(), Client: func() lab.Operations { return write }}
	return custom(lab.Scenario{Name: "register", Workload: w}).on(p).withConstantDelays().with("rate=%g", rate)
}

// An ABD write has two phases, in each of which a server sends two requests and receives two responses.
// The server also repeats every unfinished phase at fixed intervals.
func TestCustomProtocol(t *testing.T) {
	const retryInterval = 0.05
	const messages = 4 * (2 + 4*latency/retryInterval)
	r := study(t, register(20).lasting(3), comparison.Study{Seeds: 3}, comparison.P50, comparison.Messages, comparison.Availability)
	r.exactly(comparison.P50, 6000*latency, 6000*latency)
	r.about(comparison.Messages, messages, messages)
	r.exactly(comparison.Availability, 100, 100)
}

func TestAvailabilityOfCustomProtocol(t *testing.T) {
	testflags.OnlySlow(t)
	for _, rate := range []float64{1, 5, 20, 100} {
		t.Run(fmt.Sprint(rate), func(t *testing.T) {
			measure := func(target string) result {
				return study(t, register(rate).withFault("pause,target="+target), comparison.Study{Seeds: seedsFor(rate)}, comparison.Availability)
			}
			measure("all").isDown(span, span+retry, runLength)

			// The other servers keep serving their own clients, which one request per second may not reveal.
			r := measure("S1")
			isWithheld := math.IsNaN(r.at(comparison.Availability).Value)
			if rate > 1 || !isWithheld {
				r.exactly(comparison.Availability, 97, 100)
			}
		})
	}
}

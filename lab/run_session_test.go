package lab

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// sendTimes records the times at which each request was sent, keyed by client and sequence number.
type sendTimes map[[2]uint64][]time.Duration

func (s sendTimes) Observe(e *sim.Event) {
	if r, ok := e.Message.(rsm.Request); ok {
		key := [2]uint64{uint64(r.Client), r.Sequence}
		s[key] = append(s[key], e.At)
	}
}

// attemptsWithoutServers performs a run in which all servers are down. It returns the time of
// each attempt to send a request, and the run's result.
func attemptsWithoutServers(t *testing.T, settings ...string) (sendTimes, *Result) {
	tries := sendTimes{}
	s := namedWith(t, "steady", append(settings, "faults=crash,start=0s,target=all", "rate=50", "duration=2s")...)
	r := Observe(s, Raft, 1, func(w *sim.World) { w.Observe(tries, sim.Sent) })
	require.Greater(t, len(tries), 30)
	return tries, r
}

func TestClientsGiveUpAfterMaxRetries(t *testing.T) {
	const timeout = 700 * time.Millisecond
	for _, terms := range []string{equalTerms, ownTerms} {
		for _, retries := range []int{0, 1, 5} {
			tries, r := attemptsWithoutServers(t, terms, fmt.Sprint("client-timeout=", timeout), fmt.Sprint("retries=", retries))
			for _, times := range tries {
				require.Len(t, times, retries+1)
				assert.Equal(t, time.Duration(retries)*timeout, times[retries]-times[0])
			}
			for _, o := range r.Operations {
				assert.Equal(t, time.Duration(retries+1)*timeout, o.Ended-o.Called)
			}
		}
	}
}

func TestClientsBackOffWithJitter(t *testing.T) {
	const timeout, backoff = 100 * time.Millisecond, 400 * time.Millisecond
	tries, _ := attemptsWithoutServers(t, fmt.Sprint("client-timeout=", timeout), "retries=3", fmt.Sprint("client-backoff=", backoff))
	for retry := range 3 {
		pauses, sum := make(map[time.Duration]bool), 0.0
		for _, times := range tries {
			require.Len(t, times, 4)
			pause := times[retry+1] - times[retry] - timeout
			assert.InEpsilon(t, backoff<<retry, pause, 0.5)
			pauses[pause] = true
			sum += float64(pause)
		}
		assert.InEpsilon(t, float64(backoff<<retry), sum/float64(len(tries)), 0.12) // three standard errors
		assert.Len(t, pauses, len(tries))
	}
}

func TestClientsWithoutRetriesFindNewLeader(t *testing.T) {
	for _, terms := range []string{equalTerms, ownTerms} {
		r := Run(namedWith(t, "steady", terms, "retries=0", "clients=2", "faults=crash,start=1s,target=leader", "duration=3s"), Raft, 1)
		assert.True(t, r.forLiveness().AnsweredBetween(2*time.Second, r.Length), terms)
		assert.Positive(t, r.outcomes().Unknown, terms)
	}
}

// A malformed response to a client fails the run, with a description of the problem.
func TestMalformedResponseFailsRun(t *testing.T) {
	for want, answer := range map[string]node.Message{
		"a string instead of an rsm.Reply":                    "yes",
		"invalid status, Status(99)":                          rsm.Reply{Status: 99},
		"redirect to machine 99, which is not a server":       rsm.Reply{Status: rsm.NotLeader, Leader: 99},
		`"garbage", which is not a valid response to write("`: rsm.Reply{Status: rsm.OK, Result: []byte("garbage")},
	} {
		s, p := misbehavingScenario(t, func(u *unruly, from node.ID, r rsm.Request) {
			answer := answer
			if reply, ok := answer.(rsm.Reply); ok {
				reply.Client, reply.Sequence = r.Client, r.Sequence
				answer = reply
			}
			u.env.Send(from, answer)
		})
		r := Run(s, p, 1)
		assert.Equal(t, Class{Judge: Outside, Invariant: wellFormedResponse}, r.Failure)
		assert.Contains(t, r.Violation, want)
		assert.NotRegexp(t, `\.go:\d+`, r.Account(), "the report must omit source positions in the built-in client")
	}
}

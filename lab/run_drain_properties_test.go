package lab

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/simulation/draws"
	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/scenarios/mqjudge"
	"quorumlab/sim"
)

// This file tests two properties with generated queues, logs and scripts. A consumer behaves the same
// before and after the producers stop, and the end of a run changes nothing that happened before it.

func forEachDrawnCase(t *testing.T, test func(t *testing.T, random *rand.Rand, seed uint64)) {
	for seed := range testflags.Amount[uint64](3, 40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { test(t, rand.New(rand.NewPCG(seed, 0)), seed) })
	}
}

// drawnQueues returns a queue named "jobs" that drops or dead-letters messages in various ways.
func drawnQueues(random *rand.Rand) Queues {
	jobs := mq.QueueOptions{
		Lease:         draws.Pick(random, 700*time.Millisecond, 3*time.Second),
		DeliveryLimit: 1 + random.Uint32N(3),
		TTL:           draws.Pick(random, 0, 3300*time.Millisecond, 9300*time.Millisecond),
		MaxLength:     draws.Pick[uint64](random, 0, 0, 8),
	}
	if random.IntN(2) == 0 {
		return Queues{"jobs": jobs}
	}
	jobs.DeadLetters = "dead"
	return Queues{"jobs": jobs, "dead": {Lease: 3 * time.Second, DeliveryLimit: mq.NoDeliveryLimit}}
}

func drawnConsumer(random *rand.Rand) Consumer {
	return Consumer{Queue: "jobs", Work: draws.Pick(random, 20*time.Millisecond, 500*time.Millisecond, 2*time.Second), ConstantWork: true}
}

// briefly returns a scenario with one server, whose producers stop after two seconds.
func briefly(s Scenario) Scenario {
	s.Servers, s.Duration, s.Schedule = 1, 2*time.Second, sim.Schedule{}
	return s
}

// drawnLog returns a scenario whose consumer needs much longer than its producer.
func drawnLog(random *rand.Rand) Scenario {
	options := draws.Pick(random, mq.LogOptions{}, mq.LogOptions{RetainCount: 8}, mq.LogOptions{RetainAge: 9 * time.Second})
	follower := Follower{Log: "events", Group: "group", Max: draws.Pick(random, 1, 4, 50), CommitFirst: random.IntN(2) == 0}
	m := Messaging{Declarations: []mq.Command{mq.DeclareLog{Log: "events", Options: options}}, Push: random.IntN(2) == 0, Drain: 5 * time.Minute}
	if m.Push && !follower.CommitFirst {
		follower.CommitEvery = draws.Pick(random, 0, 3*time.Second)
	}
	m.Roles = []Role{Publisher{ProducerConfig: mq.ProducerConfig{Log: "events"}}, follower}
	var calls []Call
	for i := range 20 {
		calls = append(calls, Call{At: time.Second + time.Duration(i)*45*time.Millisecond, Number: i + 1})
	}
	s := briefly(Scenario{Workload: m.Workload(), Clients: []Load{{Calls: calls}, {Sessions: 1, Think: time.Second}}})
	s.World = sim.Config{Network: sim.Network{Latency: sim.Constant(time.Millisecond)}, Disk: sim.DiskTiming{Sync: sim.Constant(0)}}
	s.Set = map[string]string{"terms": "own"}
	return s
}

func passingRun(t *testing.T, s Scenario, p Protocol, seed uint64) *Result {
	t.Helper()
	r := Run(s, p, seed)
	require.NoError(t, r.Err)
	require.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
	return r
}

// A handler cannot hurry, so it is the reference for a consumer without one.
func TestConsumerBehavesLikeItsHandler(t *testing.T) {
	forEachDrawnCase(t, func(t *testing.T, random *rand.Rand, seed uint64) {
		queues, consumer, producer := drawnQueues(random), drawnConsumer(random), Producer{Queue: "jobs", Rate: 10}
		acknowledge := func(job *Job) {
			if consumer.Work < queues["jobs"].Lease {
				job.Acknowledge()
			}
		}
		plain := passingRun(t, briefly(queues.Scenario(producer, consumer)), Raft, seed).Messages
		handled := passingRun(t, briefly(queues.Scenario(producer, consumer.Handle(acknowledge))), Raft, seed).Messages
		assert.Equal(t, handled.Confirmed, plain.Confirmed)
		assert.InDelta(t, handled.Lost, plain.Lost, 1) // the network delays differ
		assert.InDelta(t, handled.Dead, plain.Dead, 1)
	})
}

// A script cannot hurry either, so it is the reference for a consumer with the same timing.
func TestConsumerBehavesLikeItsScript(t *testing.T) {
	forEachDrawnCase(t, func(t *testing.T, random *rand.Rand, seed uint64) {
		const count = 15
		queues, consumer := drawnQueues(random), drawnConsumer(random)
		consumer.Work = max(consumer.Work, 500*time.Millisecond) // so that it is busy during the whole burst
		s := briefly(queues.Scenario(Producer{Queue: "jobs", Rate: 1}, consumer))
		s.Clients[0] = Load{}
		for i := range count {
			s.Clients[0].Calls = append(s.Clients[0].Calls, Call{At: time.Second + time.Duration(i)*5*time.Millisecond, Number: i + 1})
		}
		plain := passingRun(t, s, Raft, seed).Messages
		scripted := recordOfScript(t, func(cluster *Script) {
			cluster.Queue("dead")
			jobs := cluster.Queue("jobs", queues["jobs"])
			jobs.Publish("0")
			m := jobs.Receive()
			for i := 1; i < count; i++ {
				jobs.Publish(fmt.Sprint(i))
			}
			for m != nil {
				cluster.Wait(consumer.Work)
				_ = m.TryAcknowledge() // the lease may have expired
				m, _ = jobs.TryReceive()
			}
		})
		assert.Equal(t, count, plain.Confirmed)
		assert.InDelta(t, scripted.Lost, plain.Lost, 1)
		assert.InDelta(t, scripted.Dead, plain.Dead, 1)
	})
}

// If the producer publishes the same records in a much longer run, the consumer finishes before Duration.
func TestFollowerBehavesAsBeforeTheProducerStops(t *testing.T) {
	forEachDrawnCase(t, func(t *testing.T, random *rand.Rand, seed uint64) {
		short := drawnLog(random)
		long := short
		long.Duration = 2 * time.Minute
		r := passingRun(t, short, Raft, seed)
		got, want := r.Messages, passingRun(t, long, Raft, seed).Messages
		require.Len(t, got.Worked, len(want.Worked))
		for i, w := range want.Worked {
			assert.Equal(t, w.Value, got.Worked[i].Value)
			assert.Equal(t, w.Ended-w.Began, got.Worked[i].Ended-got.Worked[i].Began)
		}
		assert.Equal(t, want.Lost, got.Lost)
		for i, m := range want.Messages {
			if m.Committed < r.Length { // the run ends without the last commit if the records have expired
				assert.InDelta(t, m.Committed, got.Messages[i].Committed, float64(100*time.Millisecond), m.Value)
			}
		}
	})
}

func TestLongerTimeLimitKeepsEarlierResults(t *testing.T) {
	t.Run("queue", func(t *testing.T) {
		forEachDrawnCase(t, func(t *testing.T, random *rand.Rand, seed uint64) {
			queues := drawnQueues(random)
			clients := []QueueClient{Producer{Queue: "jobs", Rate: 10, Poison: draws.Pick(random, 0, 0.2)}, drawnConsumer(random)}
			if dead, exists := queues["dead"]; exists && random.IntN(2) == 0 {
				dead.TTL = draws.Pick(random, 0, 8*time.Second)
				queues["dead"] = dead
				clients = append(clients, Consumer{Queue: "dead", Work: 2 * time.Second, ConstantWork: true})
			}
			requireSameBeginning(t, briefly(queues.Scenario(clients...)), seed)
		})
	})
	t.Run("log", func(t *testing.T) {
		forEachDrawnCase(t, func(t *testing.T, random *rand.Rand, seed uint64) {
			s := drawnLog(random)
			if random.IntN(2) == 0 {
				s.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(1500*time.Millisecond, 1600*time.Millisecond), Target: "C2"}}
			}
			requireSameBeginning(t, s, seed)
		})
	})
}

// requireSameBeginning compares a run that ends at an early time limit with the complete run.
func requireSameBeginning(t *testing.T, s Scenario, seed uint64) {
	short := s
	short.Workload.Drain = time.Second
	cut, whole := passingRun(t, short, Paxos, seed), passingRun(t, s, Paxos, seed)
	first, second := cut.Messages, whole.Messages
	require.True(t, second.Drained)
	eventsOf := func(m mqjudge.Trace) (times []time.Duration) {
		for _, at := range []time.Duration{m.Confirmed, m.Delivered, m.Settled, m.Removed} {
			if at > 0 && at <= cut.Length {
				times = append(times, at)
			}
		}
		return times
	}
	require.Len(t, first.Messages, len(second.Messages))
	for i, m := range first.Messages {
		require.Equal(t, eventsOf(second.Messages[i]), eventsOf(m), m.Value)
	}
	assert.True(t, slices.Equal(second.Worked[:len(first.Worked)], first.Worked))
	assert.GreaterOrEqual(t, second.Lost, first.Lost)
	assert.LessOrEqual(t, second.Lost, first.Lost+first.AtRisk, "the final losses")
	assert.InDelta(t, second.Dead, first.Dead, float64(first.AtRisk), "the final dead letters")
	for _, o := range cut.Operations {
		require.LessOrEqual(t, o.Called, cut.Length)
	}
}

// A script that waits at its end must begin with the results of the same script without that wait.
func TestLongerScriptKeepsEarlierResults(t *testing.T) {
	forEachDrawnCase(t, func(t *testing.T, random *rand.Rand, _ uint64) {
		options, steps := drawnQueues(random)["jobs"], random.Perm(12)
		run := func(wait time.Duration) (r *Result, operations int, end time.Duration) {
			s := Scenario{Protocols: []Protocol{Raft}, Workload: Messaging{}.Workload()}
			results := s.RunScript(t, func(_ *testing.T, cluster *Script) {
				cluster.Queue("dead")
				jobs, events := cluster.Queue("jobs", options), cluster.Log("events")
				for _, step := range steps {
					switch step % 4 {
					case 0:
						if m, _ := jobs.TryReceive(); m == nil {
							continue // the history omits an empty receive
						}
					case 1:
						events.Append("key", fmt.Sprint(step))
					default:
						jobs.Publish(fmt.Sprint(step))
					}
					operations++
				}
				cluster.Crash(sim.Leader)
				end = cluster.Now()
				if wait > 0 {
					cluster.Wait(wait)
				}
			})
			return results[0], operations, end
		}
		short, operations, end := run(0)
		long, _, _ := run(2 * time.Second)
		require.Len(t, short.Operations, operations)
		assert.Equal(t, long.Operations, short.Operations)
		require.Equal(t, 1, long.LeaderChanges())
		assert.Equal(t, long.Leaders[:1], short.Leaders)
		assert.Less(t, short.Stats.MessagesSent, long.Stats.MessagesSent)
		assert.NotContains(t, fmt.Sprint(short.States), "term=2")
		for _, m := range short.Messages.Messages {
			assert.LessOrEqual(t, max(m.Delivered, m.Settled, m.Removed), end, m.Value)
		}
	})
}

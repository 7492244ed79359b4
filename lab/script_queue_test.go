package lab

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/checkers/evidence"
	"quorumlab/internal/simulation/draws"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab/internal/swarm"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/sim"
)

func scriptedQueue(p Protocol, declarations ...mq.Command) Scenario {
	return Scenario{Protocols: []Protocol{p}, Workload: Messaging{Declarations: declarations, HashEvery: 1}.Workload()}
}

func TestQueueScriptStepsAreReadable(t *testing.T) {
	s := scriptedQueue(Raft, mq.DeclareQueue{Queue: "orders"}).Script(t)
	_, err := Ask(s, mq.Publish{Key: "orders", Messages: [][]byte{[]byte("tea")}})
	require.NoError(t, err)
	m := s.Queue("orders").Receive()
	m.Acknowledge()
	require.ErrorIs(t, m.TryAcknowledge(), mq.ErrSettled)
	for i, want := range []string{
		`C1: declare queue "orders" → ok`, `publish "tea" to orders → stored in 1 queue`, `receive from orders → "tea"`,
		`acknowledge "tea" → ok`, `acknowledge "tea" → rejected: `,
	} {
		assert.Contains(t, withoutElections(s.steps)[i], want)
	}
}

func TestQueueScriptHasCloseUpDiagram(t *testing.T) {
	r, complaint := playScript(scriptedQueue(Raft), func(s *Script) {
		orders := s.Queue("orders", mq.QueueOptions{Lease: time.Second})
		orders.Publish("book")
		orders.Receive()
		s.Cut(sim.Leader)
		s.Wait(2 * time.Second)
		s.Log("events").Append("k", "late")
	})
	require.Empty(t, complaint)
	part := r.CloseUp(1, math.MaxInt32)
	var reported []string
	for _, step := range part.Picture.Steps {
		reported = append(reported, step.Text)
	}
	assert.Subset(t, reported, []string{
		"Queue “orders” stores book.", "C2's lease expires, so “orders” takes book back.", "Partition 0 appends late at offset 0.",
	})
	assert.Equal(t, r.Faults[0], part.Affected[0].Fault)
}

func TestQueueScriptReportsMisuse(t *testing.T) {
	declared := scriptedQueue(Raft, mq.DeclareQueue{Queue: "orders"})
	for want, play := range map[string]func(*Script){
		`"ordres" is not declared in the scenario`: func(s *Script) { s.Queue("ordres") },
		"receive from orders: no message is ready": func(s *Script) { s.Queue("orders").Receive() },
		`queue "daed" is not declared`:             func(s *Script) { s.Queue("work", mq.QueueOptions{DeadLetters: "daed"}) },
		"is not a valid mq command":                func(s *Script) { s.TryPut("x", "1") },
		`publish "a" to orders: the request did not complete`: func(s *Script) {
			s.Crash(sim.All)
			s.Queue("orders").Publish("a")
		},
	} {
		_, complaint := playScript(declared, play)
		assert.Contains(t, complaint, want)
	}
	_, complaint := playScript(Scenario{}, func(s *Script) { _, _ = Ask(s, mq.DeclareQueue{Queue: "orders"}) })
	assert.Contains(t, complaint, "use NewQueueScript")
}

// The checks at the end of a script must detect a lost message, even though the script never
// tries to receive it.
func TestQueueScriptDetectsLossOfUnreadMessage(t *testing.T) {
	for want, write := range map[string]func(*Script){
		"Lost Message": func(s *Script) { s.Queue("orders").Publish("book") },
		"lost-write":   func(s *Script) { s.Log("events").Append("k", "book") },
	} {
		play := func(s *Script) {
			write(s)
			s.Crash(sim.All)
			s.Restart(sim.All)
		}
		_, complaint := playScript(scriptedQueue(Alone), play)
		assert.Contains(t, complaint, want)
		assert.NotContains(t, complaint, `\x0`)
		r, complaint := playScript(scriptedQueue(Paxos), play)
		require.Empty(t, complaint)
		assert.Contains(t, r.Evidence().Linearizable, "Porcupine and fast checker")
		assert.Empty(t, r.Evidence().Notes)
	}
}

// playRandomQueueScript performs a random sequence of all kinds of queue operations, including
// duplicate message bodies and requests that receive no response.
func playRandomQueueScript(s *Script, r *rand.Rand) {
	const ms = time.Millisecond
	options := mq.QueueOptions{Lease: time.Second, DeliveryLimit: draws.Pick[uint32](r, 0, 1, 2), DeadLetters: draws.Pick(r, "", "dead")}
	options.TTL = draws.Pick(r, 0, 0, 1500*ms)
	options.MaxLength = draws.Pick[uint64](r, 0, 0, 3)
	options.Contract = draws.Pick(r, mq.AtLeastOnce, mq.EffectivelyOnce)
	options.MaxPriority = draws.Pick[uint8](r, 0, 0, 2)
	once := mq.QueueOptions{Contract: mq.AtMostOnce, TTL: draws.Pick(r, 0, 0, 1500*ms), MaxLength: draws.Pick[uint64](r, 0, 0, 2), MaxPriority: draws.Pick[uint8](r, 0, 0, 2)}
	s.Queue("last")
	dead := s.Queue("dead", mq.QueueOptions{
		Contract: draws.Pick(r, mq.AtLeastOnce, mq.AtLeastOnce, mq.AtMostOnce), TTL: draws.Pick(r, 0, 0, 1500*ms), MaxLength: draws.Pick[uint64](r, 0, 0, 2),
		DeadLetters: draws.Pick(r, "", "", "last"),
	})
	once.DeadLetters = draws.Pick(r, "", "dead")
	exchange := s.Exchange("shop", mq.Topic)
	if options.DeadLetters == "" {
		s.Exchange("late", mq.Fanout).Bind(dead, "")
		options.DeadLetterExchange = draws.Pick(r, "", "late", "shop")
	}
	if options.DeadLetterExchange != "" {
		options.DeadLetterKey = draws.Pick(r, "", "a.b")
	}
	queues := []*ScriptQueue{dead, s.Queue("work", options), s.Queue("work"), s.Queue("once", once)}
	contracts := s.topology().Queues
	log := s.Log("events", mq.LogOptions{Partitions: 2, RetainCount: draws.Pick[uint64](r, 0, 2)})
	members := []*ScriptMember{log.Join("a")}
	var held []*ScriptMessage
	repeats := r.IntN(2) == 0
	for i := range 40 {
		q, text := draws.Pick(r, queues...), fmt.Sprint("m", i)
		if repeats {
			text = draws.Pick(r, "tea", "book", "")
		}
		switch r.IntN(16) {
		case 0, 1, 2:
			_ = q.TryPublish(text) // the queue may be full
		case 3, 4, 5:
			if m, _ := q.TryReceive(); m != nil && contracts[q.name].Contract != mq.AtMostOnce {
				held = append(held, m)
				draws.Pick(r, m.Acknowledge, m.Return, m.Reject, func() { m.Extend(draws.Pick(r, 0, 3*time.Second)) }, func() {})()
			}
		case 6:
			if len(held) > 0 {
				_ = draws.Pick(r, held...).TryAcknowledge() // the lease may have expired
			}
		case 7:
			exchange.Bind(draws.Pick(r, queues[0], queues[3]), draws.Pick(r, "a.*", "#"))
		case 8:
			exchange.Publish(draws.Pick(r, "a.b", "c"), text)
		case 9:
			log.Append(draws.Pick(r, "k", "l", "m"), text)
		case 10:
			draws.Pick(r, members...).Poll()
			_ = draws.Pick(r, members...).TryCommit() // the group may have changed
		case 11:
			members = append(members, log.Join(draws.Pick(r, "a", "b")))
		case 12:
			s.WaitForLeader()
			s.Crash(sim.Leader)
			s.Wait(draws.Pick(r, 100*ms, 2*time.Second))
			s.Restart(sim.Leader)
		case 13:
			end := s.Begin(sim.Filter{Types: draws.Pick(r, "Request", "Reply"), Drop: 1})
			draws.Pick(r, func() { _ = q.TryPublish(text) }, func() { _, _ = q.TryReceive() })()
			end()
		case 14:
			p := publication("", q.name, text)
			p.Priority = draws.Pick[uint8](r, 1, 2, 3)
			_ = q.producer.publish(p) // the queue may be full
		case 15:
			if r.IntN(3) == 0 {
				q.producer.must(mq.Purge{Queue: q.name})
			}
		}
	}
}

func TestCorrectQueuesPassRandomScripts(t *testing.T) {
	for seed := range uint64(testflags.Amount(8, 40)) {
		r := rand.New(rand.NewPCG(seed, 0))
		result, complaint := playScript(scriptedQueue(draws.Pick(r, Raft, Paxos)), func(s *Script) { playRandomQueueScript(s, r) })
		if assert.Empty(t, complaint, "seed %d", seed) {
			assert.NotRegexp(t, "have gone (unnoticed|undetected)", strings.Join(slices.Sorted(maps.Keys(result.Evidence().Notes)), " "), "seed %d", seed)
			assertLinearizable(t, result.History(), seed)
		}
	}
}

// assertLinearizable checks each key of a saved history against the model that matches the key's
// operations.
func assertLinearizable(t *testing.T, h linearizability.History, seed uint64) {
	byKey := make(map[string]linearizability.History)
	models := make(map[string]linearizability.Model)
	for _, op := range h {
		byKey[op.Key] = append(byKey[op.Key], op)
		switch op.Input.(type) {
		case linearizability.Dequeue:
			models[op.Key] = linearizability.Queue()
		case linearizability.Receive:
			models[op.Key] = linearizability.LeasedQueue()
		case linearizability.Send:
			models[op.Key] = linearizability.Log()
		}
	}
	for key, model := range models {
		report, err := linearizability.Check(model, byKey[key], time.Minute)
		require.NoError(t, err)
		assert.Equal(t, linearizability.VerdictOK, report.Verdict, "seed %d, %s", seed, key)
	}
}

// The fast checker must reach a verdict on the queue history that "run --out" writes, and must
// detect a lost message in that history.
func TestFastCheckerDecidesQueueHistories(t *testing.T) {
	testflags.OnlySlow(t)
	for _, s := range []Scenario{
		mustFind("queue-steady"), mustFind("queue-consumer-crash"), mustFind("queue-failover"), lostAcknowledgement(), slowConsumer(), queueAsMutex(),
		poisonMessage(), poisonedPrefetch(),
	} {
		r := Run(s, Raft, 1)
		require.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
		require.NotEmpty(t, r.Evidence().Linearizable, s.Name)
		h := r.History()
		report, err := linearizability.Check(linearizability.LeasedQueue(), h, time.Minute)
		require.NoError(t, err)
		require.Equal(t, linearizability.VerdictOK, report.Verdict, s.Name)
		require.Equal(t, linearizability.JudgeMonitor, report.Judge, s.Name)

		lost := linearizability.Operation{Client: len(h), Key: swarm.WorkQueue, Input: linearizability.Enqueue{Value: "lost"}, Outcome: linearizability.OutcomeOK}
		report, err = linearizability.Check(linearizability.LeasedQueue(), append(h, lost), time.Minute)
		require.NoError(t, err)
		require.Equal(t, linearizability.VerdictViolation, report.Verdict, s.Name)
	}
}

func TestQueueScriptReportsInvalidOptions(t *testing.T) {
	misspelled := func(s *Script) *ScriptQueue {
		s.Exchange("late", mq.Fanout)
		q := s.Queue("q", mq.QueueOptions{DeadLetterExchange: "lates", TTL: time.Second})
		q.Publish("a")
		return q
	}
	for want, play := range map[string]func(*Script){
		`reject "a": DeadLetterExchange of queue "q"`: func(s *Script) { misspelled(s).Receive().Reject() },
		`"lates" is not declared; did you mean late?`: func(s *Script) { misspelled(s) },
		`exchange "lates" did not exist yet`: func(s *Script) {
			misspelled(s)
			s.Wait(2 * time.Second)
			s.Exchange("lates", mq.Fanout)
		},
		`DeadLetterKey of queue "q": queue "dead" is not declared`: func(s *Script) {
			s.Queue("q", mq.QueueOptions{DeadLetterExchange: mq.DefaultExchange, DeadLetterKey: "dead"})
		},
		"is 30ns; want a duration with a unit": func(s *Script) { s.Queue("q", mq.QueueOptions{Lease: 30}) },
		"cannot be its own dead-letter queue":  func(s *Script) { s.Queue("q", mq.QueueOptions{DeadLetters: "q"}) },
		"has no binding; did you mean orders?": func(s *Script) {
			s.Queue("orders").Publish("a")
			s.Queue("ordres").Receive()
		},
	} {
		_, complaint := playScript(scriptedQueue(Raft), play)
		assert.Contains(t, complaint, want)
	}
}

func TestQueueScriptReportsUncheckedOptions(t *testing.T) {
	for _, c := range []struct {
		options mq.QueueOptions
		note    string
		rules   bool
	}{
		{mq.QueueOptions{DeadLetterExchange: "one"}, "", true},
		{mq.QueueOptions{SingleActive: true}, "SingleActive and AutoDelete have no effect", true},
		{mq.QueueOptions{DeadLetterExchange: "two"}, "cannot follow messages through a DeadLetterExchange", false},
		{mq.QueueOptions{Expires: time.Hour}, "does not support the Expires option", false},
	} {
		r, complaint := playScript(scriptedQueue(Raft), func(s *Script) {
			s.Exchange("one", mq.Fanout).Bind(s.Queue("a"), "")
			two := s.Exchange("two", mq.Fanout)
			two.Bind(s.Queue("a"), "")
			two.Bind(s.Queue("b"), "")
			q := s.Queue("q", c.options)
			q.Publish("book")
			q.Receive().Reject()
		})
		require.Equal(t, c.options.SingleActive, complaint != "", complaint)
		notes := strings.Join(slices.Sorted(maps.Keys(r.Evidence().Notes)), " ") + complaint
		assert.Contains(t, notes, c.note)
		assert.Equal(t, c.note == "", notes == "", notes)
		assert.Equal(t, c.rules, r.Scenario.Workload.Promises != nil, notes)
	}
}

func TestQueueScriptDetectsLossWithDeadLetterExchange(t *testing.T) {
	for _, bound := range [][]string{{"a"}, {"a", "b"}} {
		_, complaint := playScript(scriptedQueue(Alone), func(s *Script) {
			late := s.Exchange("late", mq.Fanout)
			for _, name := range bound {
				late.Bind(s.Queue(name), "")
			}
			s.Queue("q", mq.QueueOptions{DeadLetterExchange: "late"}).Publish("book")
			s.Crash(sim.All)
			s.Restart(sim.All)
		})
		assert.Regexp(t, "Lost Message|Statistics", complaint, bound)
	}
}

func TestScriptProducerDeduplicatesRetries(t *testing.T) {
	Queues{"q": {Contract: mq.EffectivelyOnce}}.RunScript(t, func(t *testing.T, s *Script) {
		q := s.Queue("q")
		unanswered := func(text string) {
			end := s.Begin(sim.Filter{Types: "Reply", Drop: 1})
			require.ErrorIs(t, q.TryPublish(text), ErrNoAnswer)
			end()
		}
		q.Publish("a")
		q.Publish("a")
		unanswered("b")
		q.Publish("b")
		unanswered("c")
		q.Publish("d")
		for _, want := range []string{"a", "a", "b", "c", "d"} {
			require.Equal(t, want, q.Receive().Text)
		}
	})
}

func TestQueueScriptDescribesOptionsAndRoutes(t *testing.T) {
	s := NewQueueScript(t, Raft, 1)
	s.Queue("q", mq.QueueOptions{TTL: time.Second, MaxLength: 1, Overflow: mq.RejectPublish})
	s.Exchange("shop", mq.Topic).Publish("key", "a")
	assert.Contains(t, withoutElections(s.steps)[0], "with TTL 1s, maxLength 1, overflow RejectPublish")
	assert.Contains(t, withoutElections(s.steps)[2], "→ not routed to any queue")
}

func shortQueueScenario(o mq.QueueOptions) Scenario {
	s := Queues{"q": o}.Scenario(Producer{Queue: "q", Rate: 40}, Consumer{Queue: "q", Work: 100 * time.Millisecond})
	s.Duration = time.Second
	return s
}

func TestQueueScenarioRejectsUnsupportedOptions(t *testing.T) {
	for option, o := range map[string]mq.QueueOptions{
		"DeadLetterExchange": {DeadLetterExchange: "x"}, "SingleActive": {SingleActive: true}, "AutoDelete": {AutoDelete: true},
		"Expires": {Expires: time.Hour}, "Owner": {Owner: 1}, "Lease": {Lease: time.Hour}, "DeadLetters": {DeadLetters: "q"},
	} {
		assert.ErrorContains(t, Run(shortQueueScenario(o), Raft, 1).Err, option+` of queue "q": `)
	}
	assert.ErrorContains(t, Queues{"a": {DeadLetters: "b"}, "b": {DeadLetters: "a"}}.validate(), "would loop back to this queue")
}

func TestOverflowingQueueHistoryIsLinearizable(t *testing.T) {
	r := Run(shortQueueScenario(mq.QueueOptions{Contract: mq.AtMostOnce, MaxLength: 3}), Raft, 1)
	require.Equal(t, linearizability.VerdictOK, r.Verdict)
	require.Less(t, r.Messages.Delivered, r.Messages.Confirmed)
	assertLinearizable(t, r.History(), 1)

	written, err := filesOf(r).write(t.TempDir(), []Artifact{{"history.jsonl", filesOf(r).writeHistory}})
	require.NoError(t, err)
	assert.Equal(t, "scenario-raft-1-history.jsonl", filepath.Base(written[0]))
}

func TestScenarioReportsThatNothingWasPublished(t *testing.T) {
	r := Run(shortQueueScenario(mq.QueueOptions{}).WithFaults(sim.Schedule{sim.Crash{Target: "C1"}}), Raft, 1)
	assert.Contains(t, strings.Join(evidence.Judge(r.Evidence(), evidence.Options{}).Missing, " "), "No message was published")
}

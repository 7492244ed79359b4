package lab

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/mq"
	"quorumlab/plots/data"
	"quorumlab/scenarios/mqjudge"
	"quorumlab/sim"
)

// recordFacts returns the non-zero fields of a record, without their times. It uses reflection, so
// that a new field cannot go unchecked.
func recordFacts(m *mqjudge.Record) string {
	var facts []string
	for field, value := range reflect.ValueOf(*m).Fields() {
		if value.IsZero() || field.Name == "Messages" {
			continue
		}
		switch v := value.Interface().(type) {
		case []mqjudge.Series:
			for _, s := range v {
				facts = append(facts, fmt.Sprintf("%s(%s)=%v", field.Name, s.Name, s.To))
			}
		case []time.Duration, []mqjudge.Work:
			facts = append(facts, fmt.Sprintf("%s=%d", field.Name, value.Len()))
		default:
			facts = append(facts, fmt.Sprintf("%s=%v", field.Name, v))
		}
	}
	if n := m.WorkedTwice(); n > 0 {
		facts = append(facts, fmt.Sprint("WorkedTwice=", n))
	}
	if n := m.WorksAtOnce(); n > 0 {
		facts = append(facts, fmt.Sprint("WorksAtOnce=", n))
	}
	return strings.Join(facts, " ")
}

// traceFacts lists the non-zero fields of a trace, apart from those that every message has.
func traceFacts(m mqjudge.Trace) string {
	facts := []string{fmt.Sprintf("%s/%s by C%d:", m.Queue, m.Value, m.Machine)}
	for field, value := range reflect.ValueOf(m).Fields() {
		isCommon := slices.Contains([]string{"Queue", "Value", "Machine", "Made", "Sent", "Times"}, field.Name)
		switch {
		case isCommon || !field.IsExported() || value.IsZero():
		case field.Name == "Deliveries" || field.Name == "Reason":
			facts = append(facts, fmt.Sprintf("%s=%v", field.Name, value))
		default:
			facts = append(facts, field.Name)
		}
	}
	if m.LostAt() > 0 {
		facts = append(facts, "LostAt")
	}
	return strings.Join(facts, " ")
}

const (
	acknowledgedFacts = "Confirmed Delivered Settled Deliveries=1"
	committedFacts    = acknowledgedFacts + " Committed"
	heldFacts         = "Confirmed Delivered Deliveries=1 Pending"
	waitingFacts      = "Confirmed Pending"
)

// scriptResults contains answers that were derived from each script's steps. In the plot, "+" is an
// acknowledged message, "-" a lost message or a dead letter, and "?" an unfinished message.
var scriptResults = map[string]struct {
	play   func(*Script)
	record string
	traces []string
	plot   string
}{
	"queue with a backlog": {
		func(s *Script) {
			q := s.Queue("q")
			q.Publish("a")
			q.Publish("b")
			q.Publish("c")
			q.Receive().Acknowledge()
			q.Receive()
		},
		"Depth(q)=[1 2 3 2] Worked=1 Confirmed=3 Delivered=2 Left=1",
		[]string{"q/a by C1: " + acknowledgedFacts, "q/b by C1: " + heldFacts, "q/c by C1: " + waitingFacts}, "+??",
	},
	"no acknowledgement at all": {
		func(s *Script) {
			q := s.Queue("q", mq.QueueOptions{DeliveryLimit: 1}) // the drain waits until the queue discards it
			q.Publish("a")
			q.Receive()
		},
		"Depth(q)=[1] Confirmed=1 Delivered=1", []string{"q/a by C1: " + heldFacts}, "?",
	},
	"late acknowledgement": {
		func(s *Script) {
			q := s.Queue("q", mq.QueueOptions{Lease: time.Second})
			q.Publish("a")
			slow := q.Receive()
			s.Wait(2 * time.Second)
			s.Queue("q").Receive().Acknowledge()
			_ = slow.TryAcknowledge()
		},
		"Redelivered=1 RedeliveredAfter=1 Depth(q)=[1 0] Redeliveries(q)=[1] Worked=2 Confirmed=1 Delivered=1 Duplicated=1 Refused=1 " +
			"Drained=true WorkedTwice=1 WorksAtOnce=1",
		[]string{"q/a by C1: Confirmed Delivered Settled Deliveries=2"}, "+",
	},
	"equal texts": {
		func(s *Script) {
			q := s.Queue("q", mq.QueueOptions{MaxLength: 2, TTL: time.Minute})
			for range 3 {
				q.Publish("a")
			}
			q.Receive().Acknowledge()
			q.Receive().Acknowledge()
		},
		"Depth(q)=[1 2 1 2 1 0] Worked=2 Confirmed=3 Delivered=2 Lost=1 Overflowed=1 Drained=true",
		[]string{"q/a by C1: Confirmed Removed LostAt", "q/a by C1: " + acknowledgedFacts, "q/a by C1: " + acknowledgedFacts}, "-++",
	},
	"full queue": {
		func(s *Script) {
			q := s.Queue("q", mq.QueueOptions{MaxLength: 1, Overflow: mq.RejectPublish})
			q.Publish("a")
			_ = q.TryPublish("b")
		},
		"Depth(q)=[1] Confirmed=1 Left=1 Overflowed=1", []string{"q/a by C1: " + waitingFacts, "q/b by C1:"}, "?",
	},
	"dead letters": {
		func(s *Script) {
			dead := s.Queue("dead")
			q := s.Queue("q", mq.QueueOptions{DeadLetters: "dead", DeliveryLimit: 1, TTL: time.Second})
			q.Publish("a")
			q.Publish("b")
			q.Publish("c")
			q.Receive().Reject()
			q.Receive().Return()
			s.Wait(2 * time.Second)
			dead.Receive().Acknowledge()
		},
		"Depth(q)=[1 2 3 2 1 0] DeadLetters(q: delivery limit, good message)=[1] DeadLetters(q: rejected)=[1] DeadLetters(q: time to live)=[1] " +
			"Worked=3 Confirmed=3 Delivered=2 Dead=3 DeadGood=1 Drained=true",
		[]string{
			"q/a by C2: " + acknowledgedFacts + " Dead Reason=rejected Removed",
			"q/b by C2: Confirmed Delivered Deliveries=1 Dead Reason=delivery limit Removed",
			"q/c by C2: Confirmed Dead Reason=time to live Removed",
		}, "---",
	},
	"discarded and purged": {
		func(s *Script) {
			q := s.Queue("q", mq.QueueOptions{DeliveryLimit: 1})
			q.Publish("a")
			q.Receive().Return()
			q.Publish("b")
			_, _ = Ask(s, mq.Purge{Queue: "q"})
		},
		"Depth(q)=[1 0 1 0] Worked=1 Confirmed=2 Delivered=1 Lost=2 Discarded=1 Drained=true",
		[]string{"q/a by C1: Confirmed Delivered Deliveries=1 Discarded Removed LostAt", "q/b by C1: Confirmed LostAt"}, "--",
	},
	"at most once": {
		func(s *Script) {
			q := s.Queue("q", mq.QueueOptions{Contract: mq.AtMostOnce})
			q.Publish("a")
			q.Publish("b")
			q.Receive()
		},
		"Depth(q)=[1 2 1] Worked=1 Confirmed=2 Delivered=1 Left=1",
		[]string{"q/a by C1: " + acknowledgedFacts, "q/b by C1: " + waitingFacts}, "+?",
	},
	"priorities reorder only the messages of one producer": {
		func(s *Script) {
			q := s.Queue("q", mq.QueueOptions{MaxPriority: 2})
			q.Publish("a")
			c := s.Client()
			for i, text := range []string{"b", "c"} {
				_, _ = Ask(c, mq.Publish{Key: "q", Priority: uint8(i + 1), Messages: [][]byte{[]byte(text)}})
			}
			for range 3 {
				q.Receive().Acknowledge()
			}
		},
		"Depth(q)=[1 2 3 2 1 0] Worked=3 Confirmed=3 Delivered=3 Reordered=1 Drained=true",
		[]string{"q/a by C1: " + acknowledgedFacts, "q/b by C2: " + acknowledgedFacts, "q/c by C2: " + acknowledgedFacts}, "+++",
	},
	"no drain": {
		func(s *Script) {
			q := s.Queue("q")
			q.Publish("a")
			q.Publish("b")
			q.Receive()
			s.Crash(sim.All)
		},
		"Depth(q)=[1 2] Confirmed=2 Delivered=1 Left=1", []string{"q/a by C1: " + heldFacts, "q/b by C1: " + waitingFacts}, "??",
	},
	"topic": {
		func(s *Script) {
			x, all, eu := s.Exchange("x", mq.Topic), s.Queue("all"), s.Queue("eu", mq.QueueOptions{MaxLength: 5})
			x.Bind(all, "#")
			x.Publish("eu.fr", "early")
			x.Bind(eu, "eu.*")
			x.Publish("eu.de", "a")
			x.Publish("us", "b")
			eu.Receive().Acknowledge()
		},
		"Depth(all)=[1 2 3] Depth(eu)=[1 0] Worked=1 Confirmed=4 Delivered=1 Left=3",
		[]string{"all/early by C1: " + waitingFacts, "all/a by C1: " + waitingFacts, "eu/a by C1: " + acknowledgedFacts, "all/b by C1: " + waitingFacts},
		"??+?",
	},
	"log without a group": {
		func(s *Script) {
			l := s.Log("l")
			l.Append("k", "a")
			_, _ = Ask(s, mq.Fetch{Log: "l", Max: 10})
			l.Append("k", "b")
		},
		"Confirmed=2 Delivered=1 Left=1", []string{"l/a by C1: Confirmed Delivered Deliveries=1", "l/b by C1: " + waitingFacts}, "+?",
	},
	"group": {
		func(s *Script) {
			l := s.Log("l")
			m := l.Join("g")
			l.Append("k", "a")
			m.Poll()
			m.Commit()
			l.Append("k", "a")
			m.Poll()
			l.Append("k", "c")
		},
		"Lag(l of g)=[1 0 1 2] Worked=2 Confirmed=3 Delivered=2 Left=1",
		[]string{"l/a by C1: " + committedFacts, "l/a by C1: " + heldFacts, "l/c by C1: " + waitingFacts}, "+??",
	},
	"one of two groups never commits": {
		func(s *Script) {
			l := s.Log("l")
			g, h := l.Join("g"), l.Join("h")
			l.Append("k", "a")
			g.Poll()
			g.Commit()
			h.Poll()
		},
		"Lag(l of g)=[1 0] Lag(l of h)=[1] Worked=2 Confirmed=1 Delivered=1", []string{"l/a by C1: " + heldFacts}, "?",
	},
	"rebalance": {
		func(s *Script) {
			l := s.Log("l")
			first := l.Join("g")
			l.Append("k", "a")
			first.Poll()
			first.Leave()
			second := l.Join("g")
			second.Poll()
			second.Commit()
			l.Join("g")
		},
		"Lag(l of g)=[1 0] Worked=2 Confirmed=1 Delivered=1 Duplicated=1 IdleMembers=1 Drained=true WorkedTwice=1",
		[]string{"l/a by C1: Confirmed Delivered Settled Deliveries=2 Committed"}, "+",
	},
	"evicted member": {
		func(s *Script) {
			l := s.Log("l")
			_, _ = Ask(s, mq.Join{Log: "l", Group: "g", Member: 99, SessionTimeout: time.Second})
			s.Wait(2 * time.Second)
			l.Join("g")
			l.Append("k", "a")
		},
		"Lag(l of g)=[1] Confirmed=1 Left=1", []string{"l/a by C1: " + waitingFacts}, "?",
	},
	"unconfirmed append": {
		func(s *Script) {
			l := s.Log("l")
			m, c := l.Join("g"), s.Client()
			end := s.Begin(sim.Filter{From: sim.All, To: "C3", Drop: 1})
			c.Start(mq.Encode(mq.Append{Log: "l", Records: []mq.Record{{Body: []byte("a")}}})).Wait()
			end()
			m.Poll()
			m.Commit()
			l.Append("k", "b")
		},
		"Lag(l of g)=[1 0 1] Worked=1 Confirmed=1 Delivered=1 Left=1",
		[]string{"l/a by C3: Delivered Settled Deliveries=1 Committed", "l/b by C1: " + waitingFacts}, "+?",
	},
	"log behind an exchange": {
		func(s *Script) {
			x, m := s.Exchange("x", mq.Fanout), s.Log("l").Join("g")
			_, _ = Ask(s, mq.Bind{Exchange: "x", Queue: "l"})
			x.Publish("k", "a")
			m.Poll()
			m.Commit()
			x.Publish("k", "a")
		},
		"Lag(l of g)=[1 0 1] Worked=1 Confirmed=2 Delivered=1 Left=1",
		[]string{"l/a by C1: " + committedFacts, "l/a by C1: " + waitingFacts}, "+?",
	},
}

func TestScriptResultsComeFromItsClients(t *testing.T) {
	symbols := map[data.Outcome]string{data.OK: "+", data.Failed: "-", data.Unknown: "?"}
	for name, c := range scriptResults {
		for _, p := range Protocols() {
			t.Run(name+"/"+p.Name, func(t *testing.T) {
				scenario := scriptedQueue(p)
				scenario.AllowNoEvidence = true
				r, complaint := playScript(scenario, c.play)
				require.Empty(t, complaint)
				assert.Equal(t, c.record, recordFacts(r.Messages))
				var traces []string
				for _, m := range r.Messages.Messages {
					traces = append(traces, traceFacts(m))
					assert.Positive(t, m.Made)
					assert.Equal(t, m.Sent, m.Made)
					assert.Equal(t, m.Deliveries > 0, m.Times.Received > 0)
					assert.LessOrEqual(t, max(m.Delivered, m.Settled, m.Removed, m.Times.Ended), r.script.end)
				}
				assert.Equal(t, c.traces, traces)
				plot := ""
				for _, m := range r.Plot().Messages {
					plot += symbols[m.Outcome]
					assert.Positive(t, m.Latency)
				}
				assert.Equal(t, c.plot, plot)
				for _, o := range r.Plot().Operations {
					assert.Less(t, o.Call, r.script.end)
				}
			})
		}
	}
}

func TestScriptResultsHaveTimesOfItsSteps(t *testing.T) {
	var appended, polled, committed, received, acknowledging, acknowledged time.Duration
	r, complaint := playScript(scriptedQueue(Raft), func(s *Script) {
		q, l := s.Queue("q"), s.Log("l")
		member := l.Join("g")
		q.Publish("message")
		appended = s.Now()
		l.Append("k", "record")
		member.Poll()
		polled = s.Now()
		m := q.Receive()
		received = s.Now()
		s.Wait(time.Second)
		acknowledging = s.Now()
		m.Acknowledge()
		acknowledged = s.Now()
		member.Commit()
		committed = s.Now()
	})
	require.Empty(t, complaint)
	message, record := r.Messages.Messages[0], r.Messages.Messages[1]
	assert.Equal(t,
		[]time.Duration{received, received, acknowledging, acknowledged},
		[]time.Duration{message.Delivered, message.Times.Began, message.Times.Ended, message.Settled})
	assert.Equal(t,
		[]time.Duration{appended, polled, committed, committed},
		[]time.Duration{record.Made, record.Delivered, record.Committed, record.Settled})
	assert.Equal(t, []time.Duration{record.Confirmed, committed}, r.Messages.Lag[0].At)
	assert.Equal(t, committed-appended, r.Plot().Messages[1].Latency)
}

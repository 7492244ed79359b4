package lab

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/sequence"
	"quorumlab/internal/sequence/slide"
	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
	"quorumlab/sim"
)

func queueDiagramOf(from time.Duration, results ...*Result) sequence.Diagram {
	d := sequence.Diagram{From: from}
	for _, r := range results {
		run := r.sequenceRun()
		r.addQueueMessages(run)
		d.Runs = append(d.Runs, run)
	}
	return d
}

// queueHeadings returns the bold text of a panel's columns, without the waits and the replication.
func queueHeadings(p *sequence.Panel) (headings []string) {
	for _, c := range p.Columns {
		for _, line := range slices.Concat(c.Top, c.Bottom) {
			if line.Bold != "" && c.Kind != sequence.WaitColumn && c.Kind != sequence.ReplicationColumn {
				headings = append(headings, line.Bold)
			}
		}
	}
	return headings
}

// queueTour returns the scenario of the tour's TestConsumer, with a different handler.
func queueTour(handle func(*Job)) Scenario {
	s := Queues{"orders": {Lease: time.Second}}.Scenario(Producer{Queue: "orders", Rate: 5}, Consumer{Queue: "orders"}.Handle(handle))
	s.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(3*time.Second, 5*time.Second), Target: "C2"}}
	s.Expect = []Expectation{ExactlyOnce("orders", "charge")}
	return s
}

func queueChargeOnce(job *Job) {
	job.EffectOnce("charge", job.Text)
	job.Acknowledge()
}

func queueChargeAlways(job *Job) {
	job.Effect("charge")
	job.Acknowledge()
}

// queueCrashPointFailure returns the failing run that a test finds by trying the crash points.
func queueCrashPointFailure(t *testing.T, s Scenario, p Protocol) *Result {
	t.Helper()
	r := new(handlerWatch).simulateSeed(s, p, 1, nil)
	require.NotEmpty(t, r.Violation)
	return r
}

func TestQueueDiagramOfTour(t *testing.T) {
	s := queueTour(queueChargeOnce)
	slides := slide.Layout(queueDiagramOf(0, Run(s, Raft, 1), Run(s, Paxos, 1)))
	require.Len(t, slides, 1)
	assert.Equal(t, "Life of a message: consumer crash and redelivery", slides[0].Title)
	require.Len(t, slides[0].Panels, 2)
	for _, p := range slides[0].Panels {
		var lanes []string
		for _, lane := range p.Lanes {
			lanes = append(lanes, lane.Name)
		}
		assert.Equal(t, []string{"Producer C1", "S1", "S2", "S3", "Consumer C2"}, lanes)
		assert.Empty(t, p.After.Indexes)
		want := []string{"Crash", "Publish", "Confirm", "Deliver", "Lease", "expired", "Restart", "Deliver", "Effect", "Ack", "OK"}
		assert.Equal(t, want, queueHeadings(p))
	}
}

func TestQueueDiagramOfDuplicateEffect(t *testing.T) {
	s := queueTour(queueChargeAlways)
	results := []*Result{queueCrashPointFailure(t, s, Raft), queueCrashPointFailure(t, s, Paxos)}
	slides := slide.Layout(queueDiagramOf(time.Hour, results...))
	require.Len(t, slides, 1)
	assert.Equal(t, "Life of a message: consumer crash and duplicate effect", slides[0].Title)
	for i, p := range slides[0].Panels {
		want := []string{"Publish", "Confirm", "Deliver", "Effect", "Crash", "Restart", "Lease", "expired", "Deliver", "Duplicate", "Ack", "OK", "Violation"}
		assert.Equal(t, want, queueHeadings(p))
		assert.Contains(t, results[i].Violation, fmt.Sprintf("%q produced it 2 times", queueBodyOf(p)))
	}
}

// queueLoss returns a run in which a backup takes over without the primary's latest messages.
func queueLoss() *Result {
	s := Queues{"orders": {}}.Scenario(Producer{Queue: "orders", Rate: 20}, Consumer{Queue: "orders", Work: 200 * time.Millisecond})
	s.Duration, s.Servers = 3*time.Second, 2
	s.Schedule = sim.Schedule{
		sim.Filter{Span: sim.Between(time.Second, 2*time.Second), From: "S1", To: "S2", Drop: 1},
		sim.Crash{Span: sim.Between(1050*time.Millisecond, 3*time.Second), Target: "S1"},
	}
	for seed := uint64(1); ; seed++ {
		if r := Run(s, Backup, seed); r.Violation != "" || r.Err != nil || seed == 10 {
			return r
		}
	}
}

func TestQueueDiagramOfBrokenRule(t *testing.T) {
	r := queueLoss()
	require.NotEmpty(t, r.Violation, r.Err)
	slides := slide.Layout(queueDiagramOf(0, r))
	assert.Contains(t, slides[0].Title, "Life of a message")
	assert.Regexp(t, `\b`+queueBodyOf(slides[0].Panels[0])+`\b`, r.Violation)
	assert.True(t, slices.ContainsFunc(queueArrows(slides[0].Panels[0]), func(a *sequence.Arrow) bool { return a.To == 2 && a.Lost }))
	assert.Subset(t, queueHeadings(slides[0].Panels[0]), []string{"Crash", "New", "leader", "Violation"})
}

func TestQueueDiagramFrom(t *testing.T) {
	const from = 6 * time.Second
	r := Run(queueTour(queueChargeOnce), Raft, 1)
	slides := slide.Layout(queueDiagramOf(from, r))
	require.Len(t, slides, 1)
	assert.Equal(t, "Life of a message: publish, delivery and acknowledgement", slides[0].Title)
	for _, trace := range r.Messages.Messages {
		if trace.Sent >= from {
			assert.Equal(t, trace.Value, queueBodyOf(slides[0].Panels[0]))
			return
		}
	}
	t.Fatal("no message was published after", from)
}

// The reply that rejects a late acknowledgement may also carry the redelivery.
func TestQueueDiagramOfLateAcknowledgement(t *testing.T) {
	s := queueTour(func(job *Job) {
		job.Work(300 * time.Millisecond)
		queueChargeOnce(job)
	})
	s.Schedule = sim.Schedule{sim.Pause{Span: sim.Between(3*time.Second, 5*time.Second), Target: "C2"}}
	episode := sequence.NewSelector(queueDiagramOf(0, Run(s, Raft, 1)).Runs[0], 0).Episode(sequence.Condensed)
	assert.Subset(t, queueHeadings(episode.Panel(sequence.Page{})), []string{"Pause", "Resume", "Effect", "Ack rejected", "Skip"})
}

func TestQueueDiagramKeepsDeadLetter(t *testing.T) {
	s := Queues{"orders": {DeliveryLimit: 9, DeadLetters: "dead"}, "dead": {}}.Scenario(
		Producer{Queue: "orders", Rate: 5, Poison: 0.2}, Consumer{Queue: "orders"}, Consumer{Queue: "dead"})
	slides := slide.Layout(queueDiagramOf(0, Run(s, Raft, 1)))
	require.Len(t, slides, 1)
	assert.Equal(t, "Life of a message: dead letter", slides[0].Title)
	assert.Contains(t, queueHeadings(slides[0].Panels[0]), "Dead letter")
	assert.True(t, slices.ContainsFunc(queueArrows(slides[0].Panels[0]), func(a *sequence.Arrow) bool { return a.Label.Fields == "dead letter" }))
}

// The attempts that are drawn and those that the breaks count must add up at every level of detail.
func TestQueueDiagramCountsOmittedDeliveries(t *testing.T) {
	s := Queues{"orders": {DeliveryLimit: 9}}.Scenario(Producer{Queue: "orders", Rate: 5, Poison: 0.5}, Consumer{Queue: "orders"})
	s.Duration = 3 * time.Second
	selector := sequence.NewSelector(queueDiagramOf(0, Run(s, Raft, 1)).Runs[0], 0)
	for detail := sequence.Everything; detail <= sequence.Minimal; detail++ {
		drawn, omitted := 0, 0
		for _, c := range selector.Episode(detail).Panel(sequence.Page{}).Columns {
			omitted += queueOmittedDeliveries(c)
			for _, a := range c.Requests {
				if a.Label.Name == "Deliver" && a.Sent != nil {
					drawn++
					assert.Equal(t, fmt.Sprint("attempt ", drawn+omitted), a.Label.Fields)
				}
			}
		}
		assert.Positive(t, omitted)
		assert.Equal(t, 9, drawn+omitted)
	}
}

func TestQueueDiagramOfFollowUpMessage(t *testing.T) {
	s := Queues{"orders": {}, "bills": {}}.Scenario(
		Producer{Queue: "orders", Rate: 5},
		Consumer{Queue: "orders"}.Handle(func(job *Job) {
			job.Publish("bills", "bill")
			job.Acknowledge()
		}),
		Consumer{Queue: "bills"}.Handle(queueChargeAlways),
	)
	episode := sequence.NewSelector(queueDiagramOf(0, Run(s, Raft, 1)).Runs[0], 0).Episode(sequence.Condensed)
	want := []string{"Publish", "Confirm", "Deliver", "Publish", "Deliver", "Confirm", "Effect", "Ack", "Ack"}
	assert.ElementsMatch(t, want, slices.DeleteFunc(queueHeadings(episode.Panel(sequence.Page{})), func(s string) bool { return s == "OK" }))
}

func TestQueueDiagramOfScript(t *testing.T) {
	cluster := Scenario{Protocols: []Protocol{Raft}, Workload: Messaging{}.Workload()}.Script(t)
	orders := cluster.Queue("orders", mq.QueueOptions{Lease: time.Second})
	orders.Publish("book")
	late := orders.Receive()
	cluster.Wait(2 * time.Second)
	cluster.Queue("orders").Receive().Acknowledge()
	sent := cluster.Now()
	require.Error(t, late.TryAcknowledge())

	p := sequence.NewSelector(queueDiagramOf(0, cluster.sim.judge(nil)).Runs[0], 0).Episode(sequence.Condensed).Panel(sequence.Page{})
	want := []string{"Publish", "Confirm", "Deliver", "Lease", "expired", "Deliver", "Ack", "OK", "Ack", "already settled"}
	assert.Equal(t, want, queueHeadings(p))
	assert.Equal(t, sent, p.Columns[len(p.Columns)-1].Requests[0].Sent.At)
}

func TestQueueDiagramOfExpiryAtUnknownTime(t *testing.T) {
	cluster := Scenario{Protocols: []Protocol{Raft}, Workload: Messaging{}.Workload()}.Script(t)
	orders := cluster.Queue("orders", mq.QueueOptions{Lease: time.Second})
	orders.Publish("book")
	orders.Receive()
	cluster.Crash(sim.Leader)
	cluster.Wait(2 * time.Second)
	orders.Receive().Acknowledge()

	p := sequence.NewSelector(queueDiagramOf(0, cluster.sim.judge(nil)).Runs[0], 0).Episode(sequence.Condensed).Panel(sequence.Page{})
	var labels [][]sequence.Line
	for _, c := range p.Columns {
		labels = append(labels, c.Top)
	}
	assert.Contains(t, labels, []sequence.Line{{Bold: "Lease"}, {Bold: "expired"}, {Plain: "earlier"}})
}

func TestQueueDiagramOfBuiltInScenarios(t *testing.T) {
	titles := map[string]string{
		"queue-simple":         "Life of a message: publish, delivery and acknowledgement",
		"queue-consumer-crash": "Life of a message: consumer crash and redelivery",
		"queue-failover":       "Life of a message: leader crash",
		"log-simple":           "Life of a message: publish, fetch and offset commit",
		"log-groups":           "Life of a message: consumer crash",
	}
	for name, title := range titles {
		t.Run(name, func(t *testing.T) {
			if !strings.HasSuffix(name, "-simple") {
				testflags.OnlySlow(t)
			}
			s, err := ByName(name)
			require.NoError(t, err)
			slides := slide.Layout(queueDiagramOf(0, Run(s, Raft, 1), Run(s, Paxos, 1)))
			require.Len(t, slides, 1)
			assert.Equal(t, title, slides[0].Title)
		})
	}
}

// Services that do not use the commands of package mq get a generic diagram, or none.
func TestQueueDiagramOfOtherServices(t *testing.T) {
	testflags.OnlySlow(t)
	for name, protocol := range map[string]Protocol{"kafka-swarm": Raft, "insync-simple": InSync, "mqtt-swarm": MQTT} {
		t.Run(name, func(t *testing.T) {
			s, err := ByName(name)
			require.NoError(t, err)
			r := Run(s, protocol, 1)
			require.NoError(t, r.Err)
			events := recordQueueEvents(r)
			for _, page := range slide.Layout(queueDiagramOf(0, r)) {
				assert.NotContains(t, page.Title, "Life of a message")
				events.checkArrows(t, page.Panels[0])
			}
		})
	}
}

func TestQueueMessageMentions(t *testing.T) {
	for _, c := range []struct {
		text, body string
		want       int
	}{
		{`but "C1-10" produced it`, "C1-10", 5},
		{`but "C1-10" produced it`, "C1-1", -1},
		{"lost C1-10, then C1-1", "C1-1", 17},
		{"a message in queue q (a) was lost", "a", 22},
		{"sent a request", "a", -1},
		{"sent a request", "", -1},
	} {
		assert.Equal(t, c.want, indexOfMention(c.text, c.body), "%q in %q", c.body, c.text)
	}
}

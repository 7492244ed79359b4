package drill

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/tools/drill/client"
	"quorumlab/plots"
)

// script is a drill with one publisher and no broker. The test specifies what the clients observe.
type script struct{ *drill }

func newScript(protocol string) script {
	w := &workload{layout: &layout{}, ledger: newLedger(1), protocol: client.Protocols[protocol]}
	w.open()
	return script{&drill{Config: Config{Broker: &Description{}}, work: w, drained: true}}
}

// tick advances the drill's clock by one second.
func (s script) tick() { s.work.began = s.work.began.Add(-time.Second) }

func (s script) publish(offset int64) string {
	s.tick()
	m := s.work.send(liveQueue, 0)
	s.work.recordResponse(m, offset, true)
	return m.Value
}

func (s script) read(body string, offset int64) {
	s.tick()
	s.work.deliver(liveQueue, body, offset)
}

// fault records a fault, after which the log redelivers the given records while the drill catches up.
func (s script) fault(k *kind, records ...string) {
	s.tick()
	f := Fault{Kind: k.name, noun: k.noun, Servers: "S1", Start: s.work.now().Seconds(), End: s.work.now().Seconds(), overtaken: s.work.progress()}
	for offset, body := range records {
		s.read(body, int64(offset))
	}
	s.tick()
	f.checked = s.work.now()
	s.result.Faults = append(s.result.Faults, f)
}

func (s script) end(t *testing.T, records ...string) string {
	s.tick()
	s.work.close(s.work.protocol.IsLog)
	for offset, body := range records {
		s.read(body, int64(offset))
	}
	require.NoError(t, s.computeVerdict(nil))
	return strings.Join(s.result.Sentences, "\n")
}

func TestLossIsNotBlamedOnHarmlessEarlierFault(t *testing.T) {
	s := newScript("kafka")
	a := s.publish(0)
	s.read(a, 0)
	s.fault(pause, a)
	s.fault(power)
	s.fault(kill)
	s.result.Faults[1].Forgotten = 1
	assert.Regexp(t, "(?s)^violation: .*\nAfter the power failure .* lost 1 message.*ignores sync and syncfs", s.end(t))
}

func TestLossIsNotBlamedOnLaterFault(t *testing.T) {
	s := newScript("amqp")
	s.publish(client.NoOffset)
	s.read(s.publish(client.NoOffset), client.NoOffset)
	s.publish(client.NoOffset)
	s.fault(kill)
	s.publish(client.NoOffset)
	assert.Regexp(t, `\nBefore the kill .*message 1".*\nAfter the kill .*message 3".*\nWith no subsequent fault.*message 4"`, s.end(t))
	assert.Equal(t, 1, s.result.Faults[0].Lost)
}

func TestKafkaOffsetChecks(t *testing.T) {
	s := newScript("kafka")
	a, b := s.publish(0), s.publish(2)
	assert.Regexp(t, "(?s)^ok.*duplicated 1 message.*The kafka model checked", s.end(t, a, b, b))

	s = newScript("kafka")
	a, b = s.publish(0), s.publish(1)
	assert.Regexp(t, "^violation.*\n.*Offset 0 .* holds .* according to", s.end(t, b, a))

	s = newScript("kafka")
	a, b = s.publish(1), s.publish(0)
	assert.Regexp(t, "^violation.*\nBefore the first fault, the log's offsets were inconsistent. The send .* the same client's earlier send", s.end(t, b, a))

	s = newScript("kafka") // a record that was read, but never confirmed, is overwritten
	a = s.work.send(liveQueue, 0).Value
	s.read(a, 0)
	assert.Regexp(t, "^violation.*\n.*Offset 0 .* holds .* according to", s.end(t, s.publish(0)))
}

func TestOKVerdictStatesItsLimitations(t *testing.T) {
	s := newScript("mqtt")
	s.Broker.Servers = 3
	for range 3000 {
		s.read(s.publish(client.NoOffset), client.NoOffset)
	}
	s.fault(power) // affects only one of the three servers
	s.fault(pause)
	s.fault(pause)
	text := s.end(t)
	assert.Contains(t, text, "below 1 in 1001 messages could have gone undetected")
	assert.InEpsilon(t, 0.05, math.Pow(1-s.result.LossBound, 3000), 1e-9)
	assert.Contains(t, text, "This drill injected 2 pauses, 1 power failure.")
	assert.Regexp(t, "Not tested: late or missing file and directory syncs.*; messages held only in memory.*; partitions; torn", text)

	s.result.Faults[0].affectsAll = true
	assert.Equal(t, "partitions", s.notTested()[0])
}

func TestLostMessagesAreListedInHTMLReport(t *testing.T) {
	s := newScript("mqtt")
	arrived := s.publish(client.NoOffset)
	s.read(arrived, client.NoOffset)
	lost := s.publish(client.NoOffset)
	s.fault(kill)
	assert.NotContains(t, s.end(t), "undetected")
	path := filepath.Join(t.TempDir(), "page.html")
	require.NoError(t, s.writePage(path))
	page := string(must(os.ReadFile(path)))
	assert.Regexp(t, "<tr><td>"+lost+"<td>drill-live<td>S1<td>.*<td>After the kill", page)
	assert.NotContains(t, page, arrived)
	outcomes := s.publications().Operations
	assert.Equal(t, plots.OK, outcomes[0].Outcome)
	assert.Equal(t, plots.Failed, outcomes[1].Outcome)
}

func TestPublisherIsThrottledByLargeBacklog(t *testing.T) {
	w := newScript("mqtt").work
	w.Description = &Description{Servers: 1}
	w.began = w.began.Add(-time.Second)
	var newest *message
	fill := func() int {
		for w.burstSize(backlogQueue, 0) == client.MaxInFlight {
			newest = w.send(backlogQueue, 0)
		}
		return w.waiting(0)
	}
	assert.InDelta(t, defaultMaxPending, fill(), client.MaxInFlight)
	w.focus.Store(onlyBacklog)
	assert.InDelta(t, preCrashMaxPending, fill(), client.MaxInFlight)
	assert.Zero(t, w.burstSize(liveQueue, 0))
	w.deliver(backlogQueue, newest.Value, client.NoOffset) // lost messages must not throttle a publisher forever
	assert.Equal(t, client.MaxInFlight, w.burstSize(backlogQueue, 0))
}

func TestIncompleteDrillReportsUndeliveredMessages(t *testing.T) {
	s := newScript("mqtt")
	s.publish(client.NoOffset)
	s.drained = false
	require.NoError(t, s.computeVerdict(errors.New("it broke")))
	assert.Regexp(t, "^unknown: it broke 1 confirmed message had not been delivered .* could not be checked.$", strings.Join(s.result.Sentences, " "))
}

func TestIncompleteDrillStillCountsLosses(t *testing.T) {
	s := newScript("mqtt")
	s.work.deliver(liveQueue, s.publish(client.NoOffset), client.NoOffset)
	require.NoError(t, s.computeVerdict(errors.New("it broke")))
	assert.Contains(t, s.result.Sentences[0], "unknown: it broke; none of 1 confirmed message was lost")
}

package slide

import (
	"fmt"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/narrative/sequence"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/sim"
)

// This file contains the diagram reader's checks that apply to a whole round of messages.

func requestsVote(a *sequence.Arrow) bool {
	return slices.Contains([]string{"PreVote", "RequestVote", "Trial Prepare", "Prepare"}, a.Label.Name)
}

func carriesEntries(a *sequence.Arrow) bool {
	return slices.Contains([]string{"AppendEntries", "Accept"}, a.Label.Name) && commandsIn(a.Label.Payload) != nil
}

// conditionsFrom returns the conditions of a lifeline from a point to the end of the panel.
func conditionsFrom(p *sequence.Panel, id node.ID, from *sequence.Point) []sequence.Condition {
	lane := p.Lanes[slices.IndexFunc(p.Lanes, func(lane sequence.Lane) bool { return lane.Machine == id })]
	conditions := []sequence.Condition{lane.Initial}
	for _, at := range p.Points {
		if at.Machine == id {
			conditions = append(conditions, at.After)
		}
		if at == from {
			conditions = conditions[len(conditions)-1:]
		}
	}
	return conditions
}

func (r *reader) readRounds(p *sequence.Panel) {
	var arrows []*sequence.Arrow
	for _, c := range p.Columns {
		arrows = append(arrows, arrowsOf(c)...)
	}
	r.readRetransmissions(p)
	for _, c := range p.Columns {
		for _, a := range c.Requests {
			if requestsVote(a) || carriesEntries(a) {
				r.readBroadcast(p, a, arrows)
				r.readSilence(p, c, a, arrows)
			}
		}
	}
}

// readBroadcast checks that a server sends to all running members when it times out or is elected.
// Other requests may be retransmissions to only some members, so they are left to checkCopies.
func (r *reader) readBroadcast(p *sequence.Panel, a *sequence.Arrow, arrows []*sequence.Arrow) {
	if a.Sent == nil || len(r.sizes) > 1 || !slices.Contains([]sequence.Mark{sequence.Timeout, sequence.Elected}, a.Sent.Mark) {
		return
	}
	r.counts["derived broadcasts"]++
	for _, lane := range p.Lanes {
		id := lane.Machine
		if r.servers[id] == nil || id == a.From || lane.Spare || conditionsFrom(p, id, a.Sent)[0].Down {
			continue
		}
		isCopy := func(other *sequence.Arrow) bool { return other.Sent == a.Sent && other.To == id }
		r.require(slices.ContainsFunc(arrows, isCopy), r.servers[a.From], "sends no %s to S%d", a.Label.Name, id)
	}
}

// readRetransmissions checks that a Raft leader returns to an earlier index only after a rejection
// or a break in the time axis.
func (r *reader) readRetransmissions(p *sequence.Panel) {
	latest := make(map[node.ID][]int) // term and previous index, by follower
	rejected := make(map[node.ID]bool)
	for _, c := range p.Columns {
		if c.Kind == sequence.WaitColumn {
			clear(latest)
		}
		for _, a := range arrowsOf(c) {
			rejected[a.From] = rejected[a.From] || a.Rejection
			if a.Label.Name != "AppendEntries" || a.Sent == nil || !carriesEntries(a) {
				continue
			}
			n, before := numbersIn(a.Label.Fields), latest[a.To]
			if before != nil && n[0] == before[0] && n[1] < before[1] {
				r.require(rejected[a.To], r.servers[a.From], "resends %q without a rejection", a.Label.Fields)
			}
			latest[a.To] = n
		}
	}
}

// readSilence checks that a delivered request has a response, unless a label or a crash at either end
// explains why it has none.
func (r *reader) readSilence(p *sequence.Panel, c *sequence.Column, a *sequence.Arrow, arrows []*sequence.Arrow) {
	if a.Received == nil || a.Duplicate {
		return
	}
	responds := slices.ContainsFunc(arrows, func(other *sequence.Arrow) bool {
		follows := other.Sent == nil || slices.Index(p.Points, other.Sent) >= slices.Index(p.Points, a.Received)
		return other.From == a.To && other.To == a.From && follows
	})
	conditions := append(conditionsFrom(p, a.From, a.Received), conditionsFrom(p, a.To, a.Received)...)
	crashes := slices.ContainsFunc(conditions, func(c sequence.Condition) bool { return c.Down })
	isLabelled := regexp.MustCompile(fmt.Sprintf(`\((buffered|later): [^)]*S%d`, a.To)).MatchString(textOf(c.Bottom))
	endsRun := p.Columns[len(p.Columns)-1].Kind == sequence.ViolationColumn
	r.require(responds || crashes || isLabelled || endsRun, r.servers[a.To], "seems to ignore %s %q", a.Label.Name, a.Label.Fields)
}

// checkCopies compares each drawn broadcast with the messages that were really sent.
func (k *checker) checkCopies() {
	for _, p := range k.panels {
		var arrows []*sequence.Arrow
		for _, c := range p.Columns {
			arrows = append(arrows, c.Requests...)
		}
		for _, a := range arrows {
			if isRequest := requestsVote(a) || carriesEntries(a); !isRequest || a.Sent == nil {
				continue
			}
			for _, m := range k.sent {
				if m.sentBy != int(a.Sent.Call) || m.to == m.from || !assert.ObjectsAreEqual(m.body, k.messages[a.ID].body) {
					continue
				}
				isDrawn := slices.ContainsFunc(arrows, func(other *sequence.Arrow) bool { return other.Sent == a.Sent && other.To == m.to })
				if _, hasLane := p.lanes[m.to]; hasLane && !isDrawn && !conditionsFrom(p.Panel, m.to, a.Sent)[0].Down {
					k.fail("broadcast", "%s %q to S%d is omitted", a.Label.Name, a.Label.Fields, m.to)
				}
			}
		}
	}
}

// checkCrashOrder checks that no event is drawn to the left of a crash that preceded it.
func checkCrashOrder(t *testing.T, s *Slide) {
	t.Helper()
	for _, p := range s.Panels {
		for i, crash := range p.Points {
			for _, at := range p.Points[i:] {
				if crash.Mark == sequence.Crash && at.At > crash.At {
					assert.GreaterOrEqual(t, s.points[at].start, s.points[crash].start, "%s: crash at %v", p.Name, crash.At)
				}
			}
		}
	}
}

func TestCrashDuringBroadcast(t *testing.T) {
	slides := checkScript(t, tally{}, lab.Scenario{Servers: 5}, func(c *lab.Script) {
		c.WaitForLeader()
		c.Crash("follower+follower")
		c.Put("x", "1")
	})
	raft := slides[0].Panels[0]
	assert.Len(t, raft.Columns[0].Requests, 4)
	assert.Len(t, raft.Columns[1].Requests, 4)
	assert.Regexp(t, `no-op\] Crash of S\d, S\d`, labelsOf(raft))

	raft.Columns[1].Requests = raft.Columns[1].Requests[1:]
	assert.Contains(t, fmt.Sprint(readPanels([]*sequence.Panel{raft}, tally{})), "sends no AppendEntries")
	raft.Columns[len(raft.Columns)-2].Responses = nil
	assert.Contains(t, fmt.Sprint(readPanels([]*sequence.Panel{raft}, tally{})), "seems to ignore")
}

func TestLinkFaultsNameTheirServers(t *testing.T) {
	testflags.OnlySlow(t)
	for fault, want := range map[sim.Fault]string{
		sim.SlowNetwork{Span: outage, Target: sim.Follower, Latency: sim.Constant(40 * ms)}: `on links of S[23] `,
		sim.Disturbance{Span: outage, Target: "followers", Loss: 0.1}:                       `on links of S2 and S3 `,
		sim.Bandwidth{Span: outage, Target: sim.Leader, BytesPerSecond: 50000}:              `on links of S1 `,
		sim.OneMessage{Span: outage, From: sim.Leader, To: sim.Follower, Is: sim.Lost}:      `next message from S1 to S[23] lost`,
	} {
		assert.Regexp(t, want, labelsOf(checkDiagram(t, tally{}, lab.Run(staged(fault), lab.Raft, 1))[0].Panels...))
	}
}

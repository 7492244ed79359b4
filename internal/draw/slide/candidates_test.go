package slide

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/examples/textbookpaxos"
	"quorumlab/examples/textbookraft"
	"quorumlab/internal/narrative/sequence"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// The tests in this file cover elections with competing candidates.

// bareVote is a vote that implements only the method that lab.RaftRules requires.
type bareVote struct {
	Term    uint64
	Granted bool
}

func (m bareVote) Votes() bool { return m.Granted }

// undeclaredVote is a vote that implements no interface.
type undeclaredVote bareVote

// labelledVote is a vote whose label does not depend on its outcome.
type labelledVote bareVote

func (m labelledVote) Refuses() bool { return !m.Granted }

func (labelledVote) DiagramLabel(func(...[]byte) string) node.DiagramLabel {
	return node.DiagramLabel{Name: "Vote"}
}

type vote interface {
	bareVote | undeclaredVote | labelledVote
}

// withVotes returns textbook Raft with a different message type for its votes.
func withVotes[Vote vote](name string) lab.Protocol {
	return protocolOf(name, lab.Guarantees{}, func(env node.Env, ids []node.ID, m rsm.StateMachine) node.Handler {
		inner := textbookraft.Protocol.Server(ids, func() rsm.StateMachine { return m }, lab.Settings{})
		return voteReceiver[Vote]{inner(voteSender[Vote]{env}).(*textbookraft.Server)}
	})
}

type voteSender[Vote vote] struct{ node.Env }

func (e voteSender[Vote]) Send(to node.ID, m node.Message) {
	if reply, ok := m.(textbookraft.RequestVoteReply); ok {
		m = Vote(reply)
	}
	e.Env.Send(to, m)
}

type voteReceiver[Vote vote] struct{ *textbookraft.Server }

func (s voteReceiver[Vote]) Receive(from node.ID, m node.Message) {
	if reply, ok := m.(Vote); ok {
		m = textbookraft.RequestVoteReply(reply)
	}
	s.Server.Receive(from, m)
}

// duel returns a script in which all followers time out simultaneously.
func duel(c *lab.Script) {
	c.Put("x", "1")
	c.Wait(100 * ms)
	c.Begin(sim.Expiry{Target: sim.Machines(c.Followers()...)})
	c.Wait(100 * ms)
}

func TestCustomProtocolsShowTheirRejections(t *testing.T) {
	for _, c := range []struct {
		protocol lab.Protocol
		label    string
		isRed    bool
	}{
		{textbookraft.Protocol, "rejected", true},
		{textbookpaxos.Protocol, "Reject", true},
		{withVotes[bareVote]("bare"), "rejected", true},
		{withVotes[undeclaredVote]("undeclared"), "granted=false", false},
	} {
		t.Run(c.protocol.Name, func(t *testing.T) {
			s := lab.Scenario{Protocols: []lab.Protocol{c.protocol}, Set: map[string]string{"latency": "5ms"}}
			slides := Layout(scriptDiagram(t, s, duel))
			checkSlides(t, tally{}, slides)
			var panels []*sequence.Panel
			isRed := false
			for _, slide := range slides {
				panels = append(panels, slide.Panels[0])
				for _, column := range slide.Panels[0].Columns {
					for _, a := range arrowsOf(column) {
						colour, _ := arrowStyle(column, a)
						isRed = isRed || colour == red
					}
				}
			}
			assert.Contains(t, labelsOf(panels...), c.label)
			assert.Equal(t, c.isRed, isRed)
		})
	}
}

// contest returns a scenario in which the leader crashes, and the last servers then time out one
// after another.
func contest(servers, candidates int, interval time.Duration, latency string) lab.Scenario {
	s := staged(sim.Crash{Span: sim.Between(1500*ms, 2500*ms), Target: "S1"})
	s.Servers = servers
	s.Set["latency"], s.Set["election-timeout"] = latency, "600ms"
	for i := range candidates {
		at := 1700*ms + time.Duration(i)*interval
		s.Schedule = append(s.Schedule, sim.Expiry{Instant: sim.At(at), Target: sim.Machine(node.ID(servers - i))})
	}
	return s
}

func TestLaterTimeoutIsLabelled(t *testing.T) {
	s := lab.Scenario{
		Protocols: []lab.Protocol{lab.Raft},
		Set:       map[string]string{"leader": "S1", "additions": "off", "latency": "30ms", "election-timeout": "600ms"},
	}
	slides := Layout(scriptDiagram(t, s, func(c *lab.Script) {
		c.WaitForLeader()
		c.Wait(500 * ms)
		c.Crash("S1")
		c.Wait(200 * ms)
		c.Begin(sim.Expiry{Target: "S2"})
		c.Wait(25 * ms)
		c.Begin(sim.Expiry{Target: "S3"})
		c.Wait(200 * ms)
	}))
	checkSlides(t, tally{}, slides)
	assert.Regexp(t, `\+200 ms \| RequestVote [^|]*\(S3: 25 ms later\)`, labelsOf(panelsOf(slides, "Raft")...))
}

func TestVotesNameTheirCandidates(t *testing.T) {
	slides := checkDiagram(t, tally{}, lab.Run(contest(5, 2, 0, "5ms"), lab.Raft, 1))
	labels := labelsOf(panelsOf(slides, "Raft")...)
	assert.Regexp(t, `vote granted \(S2\+S3→S[45]\)`, labels)
	assert.Contains(t, labels, "Forced timeout +200 ms", "neither candidate's timeout may be hidden in the break")
}

// A vote that arrives after its round has no column heading that identifies its candidate.
func TestDelayedVoteNamesItsCandidate(t *testing.T) {
	s := lab.Scenario{Servers: 5, Protocols: []lab.Protocol{lab.Raft}, Set: map[string]string{"leader": "S1", "additions": "off", "latency": "5ms"}}
	slides := Layout(scriptDiagram(t, s, func(c *lab.Script) {
		c.Put("x", "1")
		c.Crash("S1")
		c.Wait(20 * ms)
		c.Begin(sim.OneMessage{Types: "vote", From: "S2", To: sim.All, Is: sim.Late, After: sim.Duration(120 * ms)})
		c.Begin(sim.Expiry{Target: "S4+S5"})
		c.Wait(140 * ms)
	}))
	checkSlides(t, tally{}, slides)
	assert.Regexp(t, `\| vote granted \(S2→S[45]\) \(sent earlier\)`, labelsOf(panelsOf(slides, "Raft")...))
}

func TestContestedElectionsMatchTheirRuns(t *testing.T) {
	testflags.OnlySlow(t)
	counts := tally{}
	for _, size := range [][2]int{{3, 2}, {5, 2}, {5, 4}, {9, 8}} {
		for _, interval := range []time.Duration{0, ms / 2, 3 * ms} {
			for _, latency := range []string{"30ms", "uniform(10ms,40ms)"} {
				s := contest(size[0], size[1], interval, latency)
				t.Run(fmt.Sprint(size[1], "-of-", size[0], "-", interval, "-", latency), func(t *testing.T) {
					checkDiagram(t, counts, runBoth(s, 1)...)
				})
			}
		}
	}
	counts.require(t, "delayed timeouts", "offsets", "rejections", "responses to competing servers")
}

func TestContestedElectionsOfCustomProtocolsMatchTheirRuns(t *testing.T) {
	testflags.OnlySlow(t)
	for _, p := range []lab.Protocol{textbookraft.Protocol, textbookpaxos.Protocol, withVotes[bareVote]("bare"), withVotes[labelledVote]("labelled")} {
		t.Run(p.Name, func(t *testing.T) {
			counts := tally{}
			for seed := range uint64(4) {
				s := staged(
					sim.Crash{Span: outage, Target: sim.Leader},
					sim.Expiry{Instant: sim.At(750 * ms), Target: []sim.Target{sim.All, "S1+S2+S3"}[seed%2]},
				)
				s.Servers, s.Set = 5, map[string]string{"latency": "uniform(5ms,10ms)"}
				checkDiagram(t, counts, lab.Run(s, p, seed+1))
			}
			counts.require(t, "rejections", "responses to competing servers")
		})
	}
}

// A message that arrives just before the second crash leaves the first crash's column as the last.
func TestCrashesAtDifferentTimesHaveSeparateColumns(t *testing.T) {
	s := lab.Scenario{Servers: 5, Protocols: []lab.Protocol{lab.Raft}, Set: map[string]string{"leader": "S1", "additions": "off", "latency": "5ms"}}
	slides := Layout(scriptDiagram(t, s, func(c *lab.Script) {
		c.Put("x", "1")
		c.Crash("S1")
		c.Wait(10 * ms)
		c.Begin(sim.Expiry{Target: "S2"})
		c.Wait(3 * ms)
		c.Crash("S4")
		c.WaitForMessage("RequestVote", "S3")
		c.Crash("S5")
		c.Wait(20 * ms)
	}))
	checkSlides(t, tally{}, slides)
	labels := labelsOf(panelsOf(slides, "Raft")...)
	assert.Equal(t, 3, strings.Count(labels, "Crash"), labels)
}

func TestOnlyForcedTimeoutsAreLabelledAsForced(t *testing.T) {
	s := contest(3, 0, 0, "30ms")
	natural := checkDiagram(t, tally{}, lab.Run(s, lab.Raft, 1))[0].Panels[0].Points
	i := slices.IndexFunc(natural, func(at *sequence.Point) bool { return at.Mark == sequence.Timeout })
	require.GreaterOrEqual(t, i, 0)
	other := 5 - natural[i].Machine // S2 or S3
	s.Schedule = append(s.Schedule, sim.Expiry{Instant: sim.At(natural[i].At + 10*ms), Target: sim.Machine(other)})
	labels := labelsOf(panelsOf(checkDiagram(t, tally{}, lab.Run(s, lab.Raft, 1)), "Raft")...)
	assert.Contains(t, labels, fmt.Sprintf("(forced timeout: S%d)", other))
	assert.NotContains(t, labels, "Forced timeout")
}

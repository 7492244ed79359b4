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
	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/narrative/diagramdata"
	"quorumlab/internal/narrative/narrator"
	"quorumlab/internal/narrative/sequence"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// forgetful returns a copy of p whose servers delete their files when they boot.
func forgetful(name string, p lab.Protocol) lab.Protocol {
	original := p.Server
	p.Name = name
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
		return func(env node.Env) node.Handler {
			files, _ := env.Disk().List()
			for _, file := range files {
				_ = env.Disk().Remove(file)
			}
			return original(servers, machine, settings)(env)
		}
	}
	return p
}

func TestDiagramShowsBrokenRule(t *testing.T) {
	protocols := []lab.Protocol{forgetful("first", textbookraft.Protocol), forgetful("second", textbookpaxos.Protocol)}
	runs := lab.Scenario{Protocols: protocols, WantViolation: "Linearizability"}.RunScript(t, func(t *testing.T, c *lab.Script) {
		c.Put("x", "1")
		c.Crash(sim.All)
		c.Restart(sim.All)
		c.Get("x")
	})
	require.Len(t, runs, len(protocols))
	for _, r := range runs {
		rule, _, _ := strings.Cut(r.Account(), ": ")
		culprit := strings.Fields(rule)[3]
		var labels, marked []string
		slides := Layout(diagramOf(t, r))
		checkSlides(t, tally{}, slides)
		for _, s := range slides {
			assert.Regexp(t, "^"+rule+": .*Linearizability: ", strings.Join(s.caption, " "))
			for _, c := range s.Panels[0].Columns {
				if c.Kind == sequence.ViolationColumn {
					labels = append(labels, textOf(c.Top))
				}
			}
			for _, at := range s.Panels[0].Points {
				if at.Mark == sequence.Violated {
					marked = append(marked, sim.Name(at.Machine))
				}
			}
		}
		assert.Equal(t, []string{culprit + " breaks the rule", "Violation by now"}, labels)
		assert.Equal(t, []string{culprit}, marked)
	}
}

// disagreeingRuns returns a run of each textbook protocol in which a leader is deposed, and the replicas
// later disagree about the first log entry.
func disagreeingRuns(t *testing.T) []*lab.Result {
	protocols := []lab.Protocol{forgetful("first", textbookraft.Protocol), forgetful("second", textbookpaxos.Protocol)}
	runs := lab.Scenario{Protocols: protocols, WantViolation: lab.ReplicasAgree}.RunScript(t, func(t *testing.T, c *lab.Script) {
		c.Put("x", "old")
		c.Put("y", "old")
		c.Put("z", "old")
		old := c.Leader()
		c.Cut(sim.Machine(old))
		c.WaitForLeader(old)
		c.Heal()
		c.Wait(time.Second)
		c.Crash(sim.All)
		c.Restart(sim.All)
		c.Put("x", "new")
	})
	require.Len(t, runs, len(protocols))
	return runs
}

func TestFailureDiagramShowsCausesAtEveryDetail(t *testing.T) {
	for _, r := range disagreeingRuns(t) {
		run := diagramOf(t, r).Runs[0]
		run.Until = 0 // a script's diagram would include every step anyway
		for detail := sequence.Everything; detail <= sequence.Minimal; detail++ {
			name := fmt.Sprintf("%s, detail %d", run.Name, detail)
			p := sequence.NewSelector(run, 0).Episode(detail).Panel(sequence.Page{})
			var arrows []*sequence.Arrow
			for _, c := range p.Columns {
				arrows = slices.Concat(arrows, c.Requests, c.Responses)
			}
			deposes := func(a *sequence.Arrow) bool {
				return a.Received != nil && run.Calls[a.Received.Call].Leads && !run.LeadsAfter(a.Received.Call)
			}
			assert.True(t, slices.ContainsFunc(arrows, deposes), "%s: no arrow deposes the leader", name)

			// The Paxos leader stores its proposal only when it receives its own Accept.
			first := run.Violation.Conflict.First.Call
			supports := func(a *sequence.Arrow) bool {
				isAcknowledgement := a.Label.Name == "Accepted" || a.Label.Name == "AppendEntriesReply"
				return isAcknowledgement && a.To == run.MachineOf(first) && a.Received != nil && a.Received.Call <= first
			}
			assert.True(t, slices.ContainsFunc(arrows, supports), "%s: the first commit has no quorum", name)
		}
	}
}

// An election both receives and sends messages, so its call spans the column of the rule that it breaks.
func TestBrokenRuleIsMarkedInItsColumn(t *testing.T) {
	diagram := diagramOf(t, disagreeingRuns(t)[0])
	run := diagram.Runs[0]
	elected := run.Elections[len(run.Elections)-1]
	run.Violation.BrokenRule.Call, run.Violation.BrokenRule.Subject.Culprit = elected, run.MachineOf(elected)
	marks := 0
	for _, s := range Layout(diagram) {
		for _, at := range s.Panels[0].Points {
			if at.Mark == sequence.Violated {
				marks++
				assert.Less(t, s.points[at].start, s.columns[at.Column].end, textOf(at.Column.Top))
			}
		}
	}
	assert.Equal(t, 2, marks)
}

func TestDiagramShowsEntryThatBrokenRuleCites(t *testing.T) {
	const cited = 3
	for _, r := range disagreeingRuns(t) {
		run := diagramOf(t, r).Runs[0]
		run.Violation.BrokenRule.Subject.Indexes = []uint64{cited}
		e := sequence.NewSelector(run, 0).Episode(sequence.Minimal)
		showsBoth := func(page sequence.Page) bool {
			return slices.Equal(e.Panel(page).After.Indexes, []uint64{run.Violation.Index, cited})
		}
		assert.True(t, slices.ContainsFunc(e.Pages(nil), showsBoth), run.Name)
	}
}

// The later restarts use up the columns for faults, so the first restart needs another reason to appear.
func TestFailureDiagramShowsEndOfBriefOutage(t *testing.T) {
	s := lab.Scenario{Protocols: []lab.Protocol{forgetful("first", textbookraft.Protocol)}, WantViolation: lab.ReplicasAgree}
	runs := s.RunScript(t, func(t *testing.T, c *lab.Script) {
		c.Put("x", "old")
		follower := sim.Machine(c.Followers()[0])
		c.Crash(follower)
		c.Wait(ms)
		c.Restart(follower)
		for range 3 {
			c.Wait(time.Second)
			c.Crash(sim.All)
			c.Wait(time.Second)
			c.Restart(sim.All)
		}
		c.Put("x", "new")
	})
	run := diagramOf(t, runs[0]).Runs[0]
	// The timeline's first event determines where the diagram starts.
	crash := slices.IndexFunc(run.Incidents, func(i causal.Incident) bool { return i.Kind == causal.Crashed })
	run.Violation.Events = []narrator.Event{{Incident: &run.Incidents[crash]}}
	run.Violation.Operations, run.Violation.BrokenRule, run.Until = nil, nil, 0

	var marks []sequence.Mark
	for _, at := range sequence.NewSelector(run, 0).Episode(sequence.Minimal).Panel(sequence.Page{}).Points {
		if at.Machine == run.Incidents[crash].Machine {
			marks = append(marks, at.Mark)
		}
	}
	assert.Equal(t, []sequence.Mark{sequence.Crash, sequence.Restart}, marks[:2])
}

// The second leader never hears of the first value, so it proposes a new value to a server that has
// learned the first.
func TestTimelineShowsAcceptanceThatLearnedValueHides(t *testing.T) {
	s := lab.Scenario{Protocols: []lab.Protocol{forgetful("second", textbookpaxos.Protocol)}, WantViolation: lab.ReplicasAgree}
	var learner node.ID
	runs := s.RunScript(t, func(t *testing.T, c *lab.Script) {
		c.Put("x", "old")
		c.Wait(100 * ms)
		leader, followers := c.Leader(), c.Followers()
		learner = followers[0]
		c.Begin(sim.Filter{From: sim.Machine(learner), Types: "Prepare+Promise+Reject+Chosen", Drop: 1})
		c.Begin(sim.Filter{To: sim.Machine(learner), Types: "Heartbeat", Drop: 1})
		c.Begin(sim.Filter{From: sim.Machine(leader), To: sim.Machine(followers[1]), Types: "Accepted", Drop: 1})
		for _, id := range []node.ID{leader, followers[1]} {
			c.Crash(sim.Machine(id))
			c.Restart(sim.Machine(id))
		}
		c.Put("x", "new")
	})
	assert.Regexp(t, sim.Name(learner)+` receives Accept\(.*x←new.*\s+It acknowledges the proposal, having already learned`, runs[0].Account())
}

// If only the link between the leader and one follower is cut, that follower's failed election reaches
// the leader through the other follower.
func TestDiagramShowsElectionThatDeposesLeader(t *testing.T) {
	deposed := 0
	for seed := range uint64(4) {
		s := crashScenario(3)
		s.Set = map[string]string{"leader": "S1", "additions": "off"}
		s.Clients = []lab.Load{{Rate: 100}}
		s.Schedule = sim.Schedule{sim.Partition{Span: sim.Between(700*ms, 2*time.Second), Side: "S1", Other: "S3"}}
		runs := runBoth(s, seed+1)
		checkCauses(t, tally{}, checkDiagram(t, tally{}, runs...))
		for _, r := range runs {
			run := diagramOf(t, r).Runs[0]
			for detail := sequence.Everything; detail <= sequence.Minimal; detail++ {
				var arrows []*sequence.Arrow
				p := sequence.NewSelector(run, 0).Episode(detail).Panel(sequence.Page{})
				for _, c := range p.Columns {
					arrows = slices.Concat(arrows, c.Requests, c.Responses)
				}
				name := fmt.Sprintf("%s, seed %d, detail %d", run.Name, seed+1, detail)
				for _, at := range p.Points {
					if at.Call == causal.None || !run.Calls[at.Call].Leads || run.LeadsAfter(at.Call) {
						continue
					}
					deposed++
					i := slices.IndexFunc(arrows, func(a *sequence.Arrow) bool { return a.Received == at })
					require.GreaterOrEqual(t, i, 0, "%s: no arrow deposes the leader", name)
					assert.True(t, showsSourceOfTerm(run, arrows, run.Deliveries[at.Call]), name)
				}
			}
		}
	}
	assert.GreaterOrEqual(t, deposed, 16)
}

// showsSourceOfTerm reports whether the sender of m is a candidate or a leader, or else one of the arrows
// gives the sender its term.
func showsSourceOfTerm(run *diagramdata.Run, arrows []*sequence.Arrow, m *causal.Journey) bool {
	sender := run.StatusAfter(m.Cause)
	return sender.Role != node.FollowerRole || slices.ContainsFunc(arrows, func(a *sequence.Arrow) bool {
		if a.To != m.From || a.Received == nil {
			return false
		}
		return run.StatusBefore(a.Received.Call).Term < sender.Term && run.StatusAfter(a.Received.Call).Term == sender.Term
	})
}

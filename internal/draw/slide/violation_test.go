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
		var labels []string
		slides := Layout(diagramOf(t, r))
		checkSlides(t, tally{}, slides)
		for _, s := range slides {
			assert.Regexp(t, "^"+rule+": .*Linearizability: ", strings.Join(s.caption, " "))
			for _, c := range s.Panels[0].Columns {
				if c.Kind == sequence.ViolationColumn {
					labels = append(labels, textOf(c.Top))
				}
			}
		}
		assert.Equal(t, []string{culprit + " breaks the rule", "Violation by now"}, labels)
	}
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

package lab

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/draw/slide"
	"quorumlab/internal/narrative/sequence"
	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/sim"
)

// drawnProposal is a proposal number and a value, as read from a label.
type drawnProposal struct {
	number int
	value  string
}

var (
	drawnNumber = regexp.MustCompile(`\d+\.\d+`)
	drawnValue  = regexp.MustCompile(`(?:v=|has |wants )(\w+)`)
)

func readProposal(text string) (p drawnProposal) {
	var round, proposer int
	_, _ = fmt.Sscanf(drawnNumber.FindString(text), "%d.%d", &round, &proposer)
	p.number = 100*round + proposer
	if match := drawnValue.FindStringSubmatch(text); match != nil {
		p.value = match[1]
	}
	return p
}

// drawnAcceptor is an acceptor's state, as inferred from a diagram. A request that has no reply may
// not have been persisted, so decreeReader tracks multiple possible states for each acceptor.
type drawnAcceptor struct {
	promised int
	accepted drawnProposal
}

// receive applies the acceptor's rules from Paxos Made Simple §2.2.
func (a drawnAcceptor) receive(request drawnProposal) (next drawnAcceptor, reply string, content drawnProposal) {
	switch {
	case request.number < a.promised:
		return a, "Nack", drawnProposal{number: a.promised}
	case request.value == "":
		return drawnAcceptor{request.number, a.accepted}, "Promise", a.accepted
	}
	return drawnAcceptor{request.number, request}, "Accepted", request
}

// decreeReader checks a panel against the rules of Paxos, using only its labels and arrows.
type decreeReader struct {
	t         *testing.T
	acceptors map[node.ID]map[drawnAcceptor]bool
	promises  map[int]map[node.ID]drawnProposal // promises received by the proposer, by proposal number
	accepted  map[drawnProposal]map[node.ID]bool
	wanted    map[node.ID][]string
	chosen    string
}

// checkDecree checks a panel against the rules of Paxos, and returns the value that it shows as
// chosen.
func checkDecree(t *testing.T, p *sequence.Panel) string {
	r := decreeReader{
		t:         t,
		acceptors: make(map[node.ID]map[drawnAcceptor]bool),
		promises:  make(map[int]map[node.ID]drawnProposal),
		accepted:  make(map[drawnProposal]map[node.ID]bool),
		wanted:    make(map[node.ID][]string),
	}
	for _, lane := range p.Lanes {
		if strings.HasPrefix(lane.Name, "Acceptor") {
			r.acceptors[lane.Machine] = map[drawnAcceptor]bool{{}: true}
		}
	}
	require.NotEmpty(t, r.acceptors)
	t.Log(strings.Join(columnTexts(p), " | "))
	for _, c := range p.Columns {
		if len(c.Requests) > 0 {
			r.readColumn(c, p.Points)
		}
	}
	checkLifelines(t, p)
	return r.chosen
}

func (r *decreeReader) readColumn(c *sequence.Column, points []*sequence.Point) {
	first, heading := c.Requests[0], readProposal(fmt.Sprint(c.Top))
	switch name := first.Label.Name; {
	case name == "Propose":
		r.wanted[first.To] = append(r.wanted[first.To], first.Label.Fields)
	case name == "Result":
		require.Equal(r.t, r.chosen, first.Label.Fields)
	case name == "Prepare" && first.Sent != nil:
		r.wanted[first.From] = append(r.wanted[first.From], heading.value)
		r.promises[heading.number] = make(map[node.ID]drawnProposal)
	case name == "Accept" && first.Sent != nil:
		r.checkProposal(first.From, heading)
	}
	replies := slices.Clone(c.Responses)
	for _, point := range points {
		for _, a := range slices.Concat(c.Requests, c.Responses) {
			switch {
			case a.Received != point:
			case a.Label.Name == "Promise" && !a.Late:
				r.promises[heading.number][a.From] = readProposal(a.Label.Fields)
			case r.acceptors[a.To] != nil:
				var reply *sequence.Arrow
				if i := slices.IndexFunc(replies, func(b *sequence.Arrow) bool { return b.From == a.To && b.To == a.From }); i >= 0 {
					reply = replies[i]
					replies = slices.Delete(replies, i, i+1)
				}
				r.checkReply(a, reply)
			}
		}
	}
	r.checkChoice(c, heading)
}

func (r *decreeReader) checkProposal(proposer node.ID, proposal drawnProposal) {
	promises := r.promises[proposal.number]
	require.Greater(r.t, len(promises), len(r.acceptors)/2, "promises for %v", proposal)
	var highest drawnProposal
	for _, reported := range promises {
		if reported.number > highest.number {
			highest = reported
		}
	}
	if highest.number == 0 {
		require.Contains(r.t, r.wanted[proposer], proposal.value)
	} else {
		require.Equal(r.t, highest.value, proposal.value)
	}
	r.accepted[proposal] = make(map[node.ID]bool)
}

func (r *decreeReader) checkReply(request, reply *sequence.Arrow) {
	proposal, possible := readProposal(request.Label.Fields), make(map[drawnAcceptor]bool)
	for state := range r.acceptors[request.To] {
		switch next, name, content := state.receive(proposal); {
		case reply == nil:
			possible[state], possible[next] = true, true
		case reply.Label.Name == name && readProposal(reply.Label.Fields) == content:
			possible[next] = true
		}
	}
	require.NotEmpty(r.t, possible, "the reply of S%d to %v does not follow from %v", request.To, proposal, r.acceptors[request.To])
	if reply == nil || !reply.Rejection { // a Nack is sent without waiting for a sync, so it rules out no state
		r.acceptors[request.To] = possible
	}
	if reply != nil && reply.Label.Name == "Accepted" {
		r.accepted[proposal][request.To] = true
	}
}

// checkChoice checks that a value is marked as chosen exactly once: in the first column in which a
// majority has accepted a proposal, and on one of the acceptors in that majority.
func (r *decreeReader) checkChoice(c *sequence.Column, proposal drawnProposal) {
	chooses := r.chosen == "" && len(r.accepted[proposal]) > len(r.acceptors)/2
	isMarked := slices.ContainsFunc(c.Requests, func(a *sequence.Arrow) bool {
		return a.Received != nil && a.Received.Mark == sequence.Chosen && r.accepted[proposal][a.To]
	})
	require.Equal(r.t, chooses, isMarked, "choice of %v", proposal)
	require.Equal(r.t, chooses, strings.HasSuffix(columnText(c), proposal.value+" is chosen"))
	if chooses {
		r.chosen = proposal.value
	}
}

func TestDuelDiagramsObeyPaxosRules(t *testing.T) {
	for seed := uint64(1); seed <= testflags.Amount[uint64](4, 150); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := Run(duels(), Synod, seed)
			d := queueDiagramOf(0, r)
			chosen := r.Operations[slices.IndexFunc(r.Operations, func(o Operation) bool { return isCompleted(&o) })].Output
			for _, detail := range []sequence.Detail{sequence.Everything, sequence.Minimal} {
				assert.Equal(t, chosen, checkDecree(t, panelAt(d, detail)))
			}
			recordQueueEvents(r).checkArrows(t, panelAt(d, sequence.Everything))
			slides := slide.Layout(d)
			require.NotEmpty(t, slides)
			checkQueueText(t, slides[0])
		})
	}
}

func TestSynodScriptDiagramsObeyPaxosRules(t *testing.T) {
	for seed := range testflags.Amount[uint64](10, 200) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			var chosen string
			r, d := drawnScript(t, Scenario{Protocols: []Protocol{Synod}, Servers: 6 + random.IntN(4)}, seed+1, func(c *Script) {
				for _, value := range []string{"red", "green"} {
					target := sim.Target(fmt.Sprint("S", 1+random.IntN(5)))
					faults := []sim.Fault{
						sim.Crash{Target: target}, sim.Pause{Target: target}, sim.Partition{Side: target},
						sim.Filter{Types: "Accept", Drop: 0.6}, sim.Disturbance{Loss: 0.3, Duplication: 0.3},
					}
					c.Begin(faults[random.IntN(len(faults))])
					c.Start([]byte(value))
					c.Wait(time.Duration(1+random.IntN(10)) * time.Millisecond)
				}
				c.Heal()
				chosen = string(c.Do([]byte("blue")))
			})
			require.Empty(t, r.Violation)
			assert.Equal(t, chosen, checkDecree(t, panelAt(d, sequence.Everything)))
		})
	}
}

func TestSynodScriptDiagramShowsFaultsBeforeBoot(t *testing.T) {
	_, d := drawnScript(t, Scenario{Protocols: []Protocol{Synod}}, 1, func(c *Script) {
		c.Cut("S3")
		c.Crash("S4")
		request := c.Start([]byte("A"))
		c.Wait(10 * time.Millisecond)
		c.Restart("S4")
		request.Wait()
	})
	want := []string{
		"Partition isolates S3", "Crash", "Propose A", "Prepare n=1.1 Promise no value", "Restart",
		"Prepare n=2.1 (retry) Promise no value", "Accept n=2.1, v=A Accepted n=2.1, v=A A is chosen", "Result A",
	}
	p := panelAt(d, sequence.Everything)
	assert.Equal(t, want, columnTexts(p))
	assert.True(t, slices.ContainsFunc(p.Points, func(at *sequence.Point) bool { return at.Machine == 3 && at.After.Isolated }))
}

// fatalRecorder records the message of Fatalf instead of ending the test.
type fatalRecorder struct {
	*testing.T
	message string
}

func (r *fatalRecorder) Fatalf(format string, arguments ...any) {
	r.message = fmt.Sprintf(format, arguments...)
}

func TestSynodScriptRejectsKeysAndEmptyValues(t *testing.T) {
	for _, misuse := range []func(*Script){func(c *Script) { c.TryPut("x", "1") }, func(c *Script) { c.Start(nil) }} {
		recorder := &fatalRecorder{T: t}
		cluster := NewScript(recorder, Synod, 5)
		misuse(cluster)
		assert.Contains(t, recorder.message, "propose a value with Do")
		assert.Equal(t, "apple", string(cluster.Do([]byte("apple"))))
	}
}

func TestSynodHasNoReplicasToCompare(t *testing.T) {
	cluster := Scenario{Protocols: []Protocol{Synod}}.Script(t)
	cluster.Do([]byte("A"))
	assert.False(t, cluster.plan.needsReplicasCompared(Synod))
}

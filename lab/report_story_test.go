package lab

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/worlds/narrator"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// witness records a run without the narrator, so that a test can hold a story against it.
type witness struct {
	world      observed
	events     []sim.Event
	calls      []witnessedCall
	cuts       []witnessedCut
	describe   func(node.LogEntry) string
	servers    int
	operations []Operation
	times      map[string]bool // at which it keeps the logs
}

// witnessedCall is a server after a call.
type witnessedCall struct {
	at     string
	server string
	status node.Status
	log    map[uint64]string // its last entries
}

// witnessedCut has the links that don't work from a time on, such as "S1>S2".
type witnessedCut struct {
	at    string
	links map[string]bool
}

func stamp(at time.Duration) string { return fmt.Sprintf("%.3f", at.Seconds()) }

func witnessOf(r *Result, times map[string]bool) *witness {
	w := &witness{describe: entryDescriber(r.plan.Workload), servers: r.plan.Servers + r.plan.Spares, operations: r.Operations, times: times}
	r.watched(w)
	return w
}

func (w *witness) Observe(e *sim.Event) { w.events = append(w.events, *e) }

func (w *witness) begin(world observed, _ func(node.ID) string) {
	w.world = world
	world.(*sim.World).WatchLinks(func(connected func(from, to node.ID) bool) {
		cut := witnessedCut{stamp(world.Now()), make(map[string]bool)}
		for a := range node.ID(w.servers) {
			for b := range node.ID(w.servers) {
				if a != b && !connected(a+1, b+1) {
					cut.links[sim.Name(a+1)+">"+sim.Name(b+1)] = true
				}
			}
		}
		w.cuts = append(w.cuts, cut)
	})
}

func (w *witness) afterCall(id node.ID, h node.Handler) {
	if id >= workload.ClientID(1) {
		return
	}
	call := witnessedCall{stamp(w.world.Now()), sim.Name(id), narrator.StatusOf(h), make(map[uint64]string)}
	if log, ok := h.(node.LogReporter); ok && w.times[call.at] {
		for i := max(call.status.First, 1); i <= call.status.Last; i++ {
			call.log[i] = w.describe(log.LogEntry(i))
		}
	}
	w.calls = append(w.calls, call)
}

var machineNames = regexp.MustCompile(`[SC]\d+`)

func eachMachine(list string, holds func(name string) bool) bool {
	return !slices.ContainsFunc(machineNames.FindAllString(list, -1), func(name string) bool { return !holds(name) })
}

func (w *witness) saw(at, machine string, kinds ...sim.Kind) bool {
	return slices.ContainsFunc(w.events, func(e sim.Event) bool {
		return slices.Contains(kinds, e.Kind) && (machine == "" || sim.Name(e.Machine) == machine) && stamp(e.At) == at
	})
}

func (w *witness) sawMessage(kind sim.Kind, machine, peer string, fits func(sim.Event) bool) bool {
	return slices.ContainsFunc(w.events, func(e sim.Event) bool {
		return e.Kind == kind && sim.Name(e.Machine) == machine && (peer == "" || sim.Name(e.Peer) == peer) && fits(e)
	})
}

func (w *witness) was(at, server string, holds func(witnessedCall) bool) bool {
	return slices.ContainsFunc(w.calls, func(c witnessedCall) bool { return c.at == at && c.server == server && holds(c) })
}

// isCut reports whether the links from some servers to others are cut at a time, and those back as given.
func (w *witness) isCut(at, from, to string, back bool) bool {
	return slices.ContainsFunc(w.cuts, func(c witnessedCut) bool {
		return c.at == at && eachMachine(from, func(a string) bool {
			return eachMachine(to, func(b string) bool { return c.links[a+">"+b] && c.links[b+">"+a] == back })
		})
	})
}

func hasRole(role node.Role) func(witnessedCall) bool {
	return func(c witnessedCall) bool { return c.status.Role == role }
}

func isType[M any](at string) func(sim.Event) bool {
	return func(e sim.Event) bool {
		_, is := e.Message.(M)
		return is && (at == "" || stamp(e.At) == at)
	}
}

func grantsVote(e sim.Event) bool {
	voter, ok := e.Message.(node.Voter)
	return ok && voter.Votes()
}

func number(text string) uint64 {
	n, _ := strconv.ParseUint(text, 10, 64) // the patterns match only digits
	return n
}

// claims has a check for each form of sentence. It gets the time of the sentence, and the groups of the pattern.
var claims = map[string]func(w *witness, at string, m []string) bool{
	`^([SC\d, and]+?)(, the leader,)? (crashes|crash|exits: .*)\.$`: func(w *witness, at string, m []string) bool {
		return eachMachine(m[1], func(name string) bool { return w.saw(at, name, sim.Crashed, sim.Exited) })
	},
	`^([SC\d, and]+?) restarts?(: .*)?\.$`: func(w *witness, at string, m []string) bool {
		return eachMachine(m[1], func(name string) bool { return w.saw(at, name, sim.Started) })
	},
	`^(Fault|Repair): `: func(w *witness, at string, _ []string) bool { return w.saw(at, "", sim.FaultBegan) },
	`^(S\d+)(?:, the leader,)? is partitioned from (.*)\.$`: func(w *witness, at string, m []string) bool {
		return w.isCut(at, m[1], m[2], true)
	},
	`^A network partition separates (.*) from ([^.]*)\.`: func(w *witness, at string, m []string) bool { return w.isCut(at, m[1], m[2], true) },
	`^(S\d+)(?:, the leader,)? can send, but receives nothing from (.*)\.$`: func(w *witness, at string, m []string) bool {
		return w.isCut(at, m[2], m[1], false)
	},
	`^(S\d+)(?:, the leader,)? can receive, but its messages don't reach (.*)\.$`: func(w *witness, at string, m []string) bool {
		return w.isCut(at, m[1], m[2], false)
	},
	`^(S\d+) can't reach ([^;.]*)`: func(w *witness, at string, m []string) bool {
		return eachMachine(m[2], func(to string) bool { return w.isCut(at, m[1], to, true) || w.isCut(at, m[1], to, false) })
	},
	`^All links between servers are restored\.$`: func(w *witness, at string, _ []string) bool {
		return slices.ContainsFunc(w.cuts, func(c witnessedCut) bool { return c.at == at && len(c.links) == 0 })
	},
	`^(S\d+)[S\d, and]* (has not heard from a leader for .*, so it )?starts? (?:an|another|\d+ more) election`: func(w *witness, at string, m []string) bool {
		return strings.Contains(m[0], " and S") || w.was(at, m[1], hasRole(node.CandidateRole))
	},
	`^(S\d+) is elected(?: in ([^,]*?))?(?:, with (?:a vote|votes) from (.*)|, without a vote from any other server)?\.$`: func(w *witness, at string, m []string) bool {
		leads := func(c witnessedCall) bool {
			return c.status.Role == node.LeaderRole && narrator.TermOf(c.status) == m[2]
		}
		return w.was(at, m[1], leads) && eachMachine(m[3], func(voter string) bool { return w.sawMessage(sim.Delivered, m[1], voter, grantsVote) })
	},
	`^(S\d+) steps down\.$`: func(w *witness, at string, m []string) bool {
		return w.was(at, m[1], func(c witnessedCall) bool { return c.status.Role != node.LeaderRole })
	},
	`^(S\d+) votes for (S\d+)`: func(w *witness, at string, m []string) bool {
		return w.sawMessage(sim.Sent, m[1], m[2], func(e sim.Event) bool { return grantsVote(e) && stamp(e.At) == at })
	},
	`^(S\d+) (?:appends entry (\d+) to its log:|overwrites entry (\d+) with) (.*?)( \(.*\))?\.$`: func(w *witness, at string, m []string) bool {
		return w.was(at, m[1], func(c witnessedCall) bool {
			return strings.HasPrefix(c.log[number(m[2]+m[3])], strings.TrimSuffix(m[4], "…"))
		})
	},
	`^(S\d+) deletes entry (\d+) from its log\.$`: func(w *witness, at string, m []string) bool {
		return w.was(at, m[1], func(c witnessedCall) bool { return c.log[number(m[2])] == "" })
	},
	`^(S\d+) marks entry (\d+) as committed`: func(w *witness, at string, m []string) bool {
		return w.was(at, m[1], func(c witnessedCall) bool { return c.status.Committed >= number(m[2]) })
	},
	`^(C\d+) sends .*?(?: to (S\d+))?\.$`: func(w *witness, at string, m []string) bool {
		return w.sawMessage(sim.Sent, m[1], m[2], isType[rsm.Request](at))
	},
	`^(C\d+) receives the response .*?(?: from (S\d+)(?: \(.*\))?)? after `: func(w *witness, at string, m []string) bool {
		return w.sawMessage(sim.Delivered, m[1], m[2], isType[rsm.Reply](at))
	},
	`^(C\d+) still has no response to `: func(w *witness, at string, m []string) bool {
		return slices.ContainsFunc(w.operations, func(o Operation) bool {
			return sim.Name(workload.ClientID(o.Machine)) == m[1] && stamp(o.Ended) == at && o.Outcome == linearizability.OutcomeUnknown
		})
	},
	`^(S\d+) receives .*?(?: from (\w+)|, which (\w+) sent at (\S+) s)\.$`: func(w *witness, at string, m []string) bool {
		return w.sawMessage(sim.Delivered, m[1], m[2]+m[3], func(e sim.Event) bool {
			wasSent := func(sent sim.Event) bool { return sent.MessageID == e.MessageID && stamp(sent.At) == m[4] }
			return stamp(e.At) == at && (m[4] == "" || w.sawMessage(sim.Sent, m[3], m[1], wasSent))
		})
	},
	`^(S\d+) never receives .* from (S\d+)\.$`:       func(w *witness, at string, m []string) bool { return w.saw(at, m[2], sim.Dropped) },
	`^The .* on (S\d+) expires\.$`:                   func(w *witness, at string, m []string) bool { return w.saw(at, m[1], sim.Expired) },
	`^(S\d+) (completes a disk sync|fails to sync )`: func(w *witness, at string, m []string) bool { return w.saw(at, m[1], sim.Synced) },
}

var timedLine = regexp.MustCompile(`^ *(\d+\.\d{3}) s  (.*)$`)

// checkStory holds each timed sentence of a failure's story against the run, and counts the forms that it has met.
func checkStory(t *testing.T, r *Result, met map[string]int) {
	story := r.story()
	times := make(map[string]bool)
	for _, line := range story.Lines {
		if m := timedLine.FindStringSubmatch(line); m != nil {
			times[m[1]] = true
		}
	}
	w := witnessOf(r, times)
	account, last := r.Account(), 0.0
	for _, line := range story.Lines {
		timed := timedLine.FindStringSubmatch(line)
		if timed == nil {
			continue
		}
		at, _ := strconv.ParseFloat(timed[1], 64)
		assert.GreaterOrEqual(t, at, last, account)
		last = at
		known := false
		for pattern, holds := range claims {
			if m := regexp.MustCompile(pattern).FindStringSubmatch(timed[2]); m != nil {
				known = true
				met[pattern]++
				assert.True(t, holds(w, timed[1], m), "this did not happen: %s\n%s", line, account)
			}
		}
		assert.True(t, known, "this has no check: %s", line)
	}
	assert.LessOrEqual(t, strings.Count(account, "\n"), 40, account)
	before := story.Lines[:max(0, len(story.Lines)-2)] // a heartbeat may be the step that breaks the rule
	assert.NotContains(t, strings.ToLower(strings.Join(before, "\n")), "heartbeat timer")
}

// failingSomewhere returns one of our protocols with an invariant that breaks at some step.
func failingSomewhere(p Protocol, calls int) Protocol {
	p.Invariants = func() Invariants { return &countdown{calls} }
	return p
}

type countdown struct{ left int }

func (c *countdown) CheckAll() error { return nil }

func (c *countdown) Check(node.ID, node.Handler) error {
	c.left--
	if c.left == 0 {
		return &node.Violation{Invariant: "Countdown", Detail: "it has ended"}
	}
	return nil
}

// withoutDisk returns one of our protocols whose servers lose their disks at each restart.
func withoutDisk(p Protocol) Protocol {
	server := p.Server
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, s Settings) node.Factory {
		return func(env node.Env) node.Handler {
			files, _ := env.Disk().List()
			for _, name := range files {
				_ = env.Disk().Remove(name)
			}
			return server(servers, machine, s)(env)
		}
	}
	return p
}

func TestStoriesAreTrue(t *testing.T) {
	met := make(map[string]int)
	reported := 0
	for seed := range uint64(testflags.Amount(4, 60)) {
		p := Protocols()[seed%2]
		short, err := SwarmScenario(map[string]string{"duration": "2s", "think": "50ms", "openRate": "5"})
		require.NoError(t, err)
		impatient := short
		impatient.Expect = []Expectation{AnswersWithin(sim.Between(time.Second, 2*time.Second), 50*time.Millisecond)}
		stalled := Scenario{
			Duration: 2 * time.Second,
			Schedule: sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 0), Target: sim.Majority}},
			Expect:   impatient.Expect,
		}
		for _, r := range []*Result{
			Run(short, failingSomewhere(p, 100+50*int(seed)), seed),
			Run(short, withoutDisk(p), seed),
			Run(short.OutsideOnly(), withoutDisk(p), seed),
			Run(short, Backup, seed),
			Run(impatient, p, seed),
			Run(stalled, p, seed),
		} {
			if r.Violation != "" {
				reported++
				checkStory(t, r, met)
			}
		}
	}
	t.Log(reported, met)
	assert.GreaterOrEqual(t, len(met), testflags.Amount(10, len(claims)-2), "the runs must show most forms of sentences")
}

package play

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/worlds/hosts"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/sim"
)

// Recording describes a run for the page. Times are in nanoseconds. Servers are counted from 0
// and events from 1. Machines are the servers, followed by the clients.
type Recording struct {
	Link        string `json:"link"`
	Scenario    string `json:"scenario"`
	Protocol    string `json:"protocol"`
	Family      string `json:"family"`
	Seed        string `json:"seed"`
	Title       string `json:"title"`
	About       string `json:"about"` // what to watch
	Fingerprint string `json:"fingerprint"`

	Verdict  string        `json:"verdict"` // ok, violation or unknown
	Failure  string        `json:"failure"` // what is wrong, or empty
	Why      string        `json:"why"`     // which answer was wrong, if that explains the failure
	FailedAt time.Duration `json:"failedAt"`

	Length  time.Duration `json:"length"`
	Events  uint64        `json:"events"`
	Servers []string      `json:"servers"`
	Clients []string      `json:"clients"`
	// Messages are the message types, the most important first.
	Messages   []string         `json:"messages"`
	Legend     node.Legend      `json:"legend"`
	Faults     []Fault          `json:"faults"`
	Marks      []Mark           `json:"marks"`   // without commits
	Commits    []Commit         `json:"commits"` // of which there can be thousands
	Roles      [][]Turn         `json:"roles"`   // by server
	Invariants []node.Invariant `json:"invariants"`
	Broken     *Broken          `json:"broken"`
	// Expected has the spans of broken expectations.
	Expected []ExpectedSpan `json:"expected,omitempty"`
	Position Position       `json:"position"`
	Live     bool           `json:"live"` // whether the engine can change the run
	Play     string         `json:"play"` // the command that opens it, or empty
	// Requests means that the clients send a request to any server on demand, see sim.Request.
	Requests bool `json:"requests"`
	// Picture is nil unless the run has a service that describes itself.
	Picture *Outline `json:"picture,omitempty"`
	// Recorded is how far the run is recorded, if there is more to come. Length is then the one that the
	// run will probably have.
	Recorded time.Duration `json:"recorded,omitempty"`

	// The page gets details in chunks of this number of events. Times has the time of the first event
	// of each chunk, so that the page finds the chunk of a time.
	Chunk uint64          `json:"chunk"`
	Times []time.Duration `json:"times"`
}

// Fault is a fault of a run, in the order of their beginnings.
type Fault struct {
	Index   int           `json:"index"` // from 1, as in the position fault:2
	Kind    string        `json:"kind"`
	Label   string        `json:"label"`
	Text    string        `json:"text"`
	Start   time.Duration `json:"start"`
	End     time.Duration `json:"end"`
	Servers []int         `json:"servers"` // those that it names
	Links   [][2]int      `json:"links"`   // those between servers that it cuts or slows, if known
	Own     bool          `json:"own"`     // whether the user added it
	// Repairs is the part of its servers or links in which a recovery ends earlier faults.
	Repairs sim.Part `json:"repairs,omitempty"`
	Affects sim.Part `json:"affects,omitempty"` // see sim.Traits
	ByType  bool     `json:"byType,omitempty"`
	Pauses  bool     `json:"pauses,omitempty"`
	Wipes   bool     `json:"wipes,omitempty"`
	Damages bool     `json:"damages,omitempty"` // the disk may lose what was synced
}

// Turn is a change of a server's role or term.
type Turn struct {
	At       time.Duration `json:"at"`
	Up       bool          `json:"up"`
	Role     node.Role     `json:"role"`
	RoleName string        `json:"roleName"`
	Term     string        `json:"term"`
}

// ExpectedSpan is the span of a broken expectation.
type ExpectedSpan struct {
	Start time.Duration `json:"start"`
	End   time.Duration `json:"end"`
	Label string        `json:"label"`
}

// Broken says which invariant a run breaks, and when.
type Broken struct {
	Name  string        `json:"name"`
	At    time.Duration `json:"at"`
	Event uint64        `json:"event"`
}

// Position is a place in a run: a time, and the last event up to it.
type Position struct {
	At    time.Duration `json:"at"`
	Event uint64        `json:"event"`
}

// Run is a run with its events in memory.
type Run struct {
	Recording
	result  *lab.Result
	marks   []Mark          // with commits
	closeUp *lab.CloseUp    // all events, or those of a part
	before  uint64          // events before the first one in memory
	times   []time.Duration // of all events of the run
	order   []int           // index in the schedule of each fault in Faults
}

// Record runs a scenario that may not be in any catalogue, and records everything.
func Record(s lab.Scenario, p lab.Protocol, seed uint64) *Run {
	result, closeUp := lab.Record(s, p, seed)
	return newRun(result, closeUp, 0)
}

// newRun describes a run of which everything is recorded. The last own faults of its schedule are the
// user's.
func newRun(r *lab.Result, closeUp *lab.CloseUp, own int) *Run {
	times := make([]time.Duration, len(closeUp.Events))
	for i := range closeUp.Events {
		times[i] = closeUp.Events[i].At
	}
	return describeRun(&Run{result: r, closeUp: closeUp, times: times}, own)
}

func describeRun(run *Run, own int) *Run {
	r, closeUp := run.result, run.closeUp
	run.Recording = Recording{
		Scenario: r.Scenario.Name, Protocol: r.Protocol.Name, Family: cmp.Or(r.Protocol.Family, r.Protocol.Name), Seed: fmt.Sprint(r.Seed),
		Title: cmp.Or(r.Scenario.Title, r.Scenario.Name, "A run"), About: r.Scenario.Story, Fingerprint: fmt.Sprintf("%016x", r.Fingerprint),
		Verdict: r.Verdict.String(), Failure: r.Violation,
		Length: r.Length, Events: uint64(len(run.times)), Messages: messagesOf(closeUp), Legend: closeUp.Legend,
		Invariants: r.CheckedInvariants(), Roles: rolesOf(closeUp),
		Requests: r.Scenario.Workload.Driver == nil && len(r.Scenario.Clients) > 0,
		Servers:  []string{}, Clients: []string{}, Times: []time.Duration{},
	}
	if r.Violation != "" {
		run.FailedAt = r.FailedAt()
		run.Broken = &Broken{r.Failure.Invariant, run.FailedAt, run.eventAt(run.FailedAt)}
		run.Why = r.Report.Explain().String()
	}
	for _, span := range r.BrokenSpans() {
		run.Expected = append(run.Expected, ExpectedSpan{span.Start, span.End, span.Label})
	}
	run.Chunk, run.Picture = chunk, run.outline()
	for i := 0; i < len(run.times); i += chunk {
		run.Times = append(run.Times, run.times[i])
	}
	run.nameMachines()
	run.addFaults(own)
	run.marks = marksOf(run)
	run.splitMarks()
	return run
}

// rolesOf lists when the role or the term of each server changed.
func rolesOf(closeUp *lab.CloseUp) [][]Turn {
	roles := make([][]Turn, closeUp.Servers)
	for _, s := range slices.Concat(closeUp.Base, closeUp.States) {
		turn := Turn{0, s.View.Up, s.View.Kind, s.View.Role, s.View.Term}
		if s.Event >= 0 {
			turn.At = closeUp.Events[s.Event].At
		}
		track := roles[s.Server]
		if n := len(track); n > 0 {
			if last := track[n-1]; last.Up == turn.Up && last.RoleName == turn.RoleName && last.Term == turn.Term {
				continue
			}
			if track[n-1].At == turn.At {
				track = track[:n-1]
			}
		}
		roles[s.Server] = append(track, turn)
	}
	return roles
}

// messagesOf lists the message types: those that the protocol names, in its order, or all.
func messagesOf(closeUp *lab.CloseUp) []string {
	names := append([]string{}, closeUp.Messages...)
	if len(names) > 0 {
		return names
	}
	for i := range closeUp.Events {
		if e := &closeUp.Events[i]; e.Kind == sim.Sent && !slices.Contains(names, lab.MessageName(e.Message)) {
			names = append(names, lab.MessageName(e.Message))
		}
	}
	return names
}

// eventAt returns the number of the last event up to a time.
func (r *Run) eventAt(at time.Duration) uint64 {
	i, _ := slices.BinarySearch(r.times, at+1)
	return uint64(i)
}

// hosts returns the user's names of the servers.
func (r *Run) hosts() hosts.Names { return r.result.Protocol.Hosts }

func (r *Run) nameMachines() {
	clients := len(r.result.Scenario.Clients)
	for i := range r.closeUp.Events {
		if id := r.closeUp.Events[i].Machine; !isServer(id) {
			clients = max(clients, int(id-firstClient)+1)
		}
	}
	for i := range r.closeUp.Servers {
		r.Servers = append(r.Servers, r.hosts().Of(node.ID(i+1)))
	}
	for i := range clients {
		r.Clients = append(r.Clients, sim.Name(firstClient+node.ID(i)))
	}
}

// firstClient is the ID of C1. Servers have smaller ones.
const firstClient = 1001

func isServer(id node.ID) bool { return id < firstClient }

// machine returns the index of a machine on the page, or -1 for none.
func (r *Run) machine(id node.ID) int {
	if isServer(id) {
		return int(id) - 1
	}
	return r.closeUp.Servers + int(id-firstClient)
}

func (r *Run) addFaults(own int) {
	faults := r.result.Faults
	r.Faults = []Fault{}
	for i, f := range faults {
		if !sim.TraitsOf(f).Marker {
			r.order = append(r.order, i)
		}
	}
	slices.SortStableFunc(r.order, func(a, b int) int {
		one, _ := faults[a].Window()
		two, _ := faults[b].Window()
		return int(one - two)
	})
	for n, i := range r.order {
		f, t := faults[i], sim.TraitsOf(faults[i])
		start, end := r.result.FaultSpan(f)
		shown := Fault{n + 1, f.Kind(), r.result.FaultLabel(f), r.hosts().Replace(f.String()), start, end, []int{}, r.repairedBy(f), i >= len(faults)-own, t.Repairs, t.Affects, t.ByType, t.Pauses, t.Wipes, t.Damages || t.Lies}
		named, _ := sim.TargetOf(f).Machines()
		if a := slices.IndexFunc(r.closeUp.Affected, func(a lab.Affected) bool { return a.Fault == f }); a >= 0 {
			named = r.closeUp.Affected[a].Servers
			links := r.closeUp.Affected[a].Links
			if t.ByType && len(links) == len(r.Servers)*(len(r.Servers)-1) {
				links = nil // it is about some messages, not about links
			}
			for _, link := range links {
				shown.Links = append(shown.Links, [2]int{int(link[0]) - 1, int(link[1]) - 1})
			}
		}
		for _, id := range named {
			if isServer(id) {
				shown.Servers = append(shown.Servers, int(id)-1)
			}
		}
		r.Faults = append(r.Faults, shown)
	}
}

// repairedBy returns the directed links between servers that a recovery repairs.
func (r *Run) repairedBy(f sim.Fault) [][2]int {
	links := [][2]int{}
	target, t := sim.TargetOf(f), sim.TraitsOf(f)
	if t.Repairs != sim.PartLinks {
		return links
	}
	for from := range r.Servers {
		for to := range r.Servers {
			if from != to && (includesServer(target, from) && includesServer(t.Peers, to) || t.Peers == "" && includesServer(target, to)) {
				links = append(links, [2]int{from, to})
			}
		}
	}
	return links
}

// includesServer reports whether a target names a server. The empty target means all.
func includesServer(t sim.Target, server int) bool {
	return t == "" || t == sim.All || t.Includes(sim.Machine(node.ID(server+1)))
}

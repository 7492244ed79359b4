package recording

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/simulation/describe"
	"quorumlab/internal/simulation/faultfield"
	"quorumlab/internal/simulation/hosts"
	"quorumlab/internal/simulation/runrecord"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/sim"
)

// Recording is the summary of a run that is sent to the player page. Times are in nanoseconds.
// Servers are numbered from 0, and events from 1. Machine indexes refer to the list of servers
// followed by the clients.
type Recording struct {
	Link        string `json:"link"`
	Scenario    string `json:"scenario"`
	Protocol    string `json:"protocol"`
	Family      string `json:"family"`
	Seed        string `json:"seed"`
	Title       string `json:"title"`
	About       string `json:"about"` // description of the scenario and what to look for
	Fingerprint string `json:"fingerprint"`
	Note        string `json:"note,omitempty"` // see [Link.Note]

	Verdict    string               `json:"verdict"` // "ok", "violation" or "unknown"
	Failure    string               `json:"failure"` // description of the verdict's violation, if any
	Properties []runrecord.Property `json:"properties"`
	Violations []Violation          `json:"violations"` // in chronological order
	Broken     *Violation           `json:"broken"`     // the element of Violations that the verdict reports, or nil
	Stopped    bool                 `json:"stopped"`    // whether a violation ended the run
	// Queue contains the message counts for the whole run. It is nil for other services, and while
	// the recording is incomplete.
	Queue *lab.QueueCounts `json:"queue,omitempty"`

	Length  time.Duration `json:"length"`
	Events  uint64        `json:"events"`
	Servers []string      `json:"servers"`
	Clients []string      `json:"clients"`
	// Messages lists the message types, most important first.
	Messages []string    `json:"messages"`
	Legend   node.Legend `json:"legend"`
	Faults   []Fault     `json:"faults"`
	Marks    []Mark      `json:"marks"`   // all marks except commits
	Commits  []Commit    `json:"commits"` // stored compactly, because there can be thousands
	Roles    [][]Turn    `json:"roles"`   // role changes, indexed by server
	// Conditions lists the changes to the paused servers, wiped disks and cut links. It is nil for a
	// run that lab.Explore found, whose only faults are crashes and plain network partitions.
	Conditions []runrecord.Condition `json:"conditions"`
	// Expected lists the periods during which an expectation was not met.
	Expected []ExpectedSpan `json:"expected,omitempty"`
	Position Position       `json:"position"`
	Live     bool           `json:"live"` // whether the user can add faults to the run
	Play     string         `json:"play"` // command line that opens the run, if any
	// Requests indicates that clients can send a request to any server on demand. See
	// [sim.Request].
	Requests bool `json:"requests"`
	// Picture is the outline of the service diagram, or nil if the run's service does not provide a
	// diagram.
	Picture *Outline `json:"picture,omitempty"`
	// Recorded is the time up to which the run has been recorded, or zero if the recording is
	// complete. While the recording is incomplete, Length is an estimate.
	Recorded time.Duration `json:"recorded,omitempty"`

	// Chunk is the number of events in each [Detail] that the page loads. Times contains the time
	// of the first event in each chunk, so that the page can find the chunk for a given time.
	Chunk uint64          `json:"chunk"`
	Times []time.Duration `json:"times"`
}

// Fault describes a fault in a [Recording]. Faults are numbered in order of start time.
type Fault struct {
	Index   int           `json:"index"` // starts at 1, as in the position "fault:2"
	Kind    string        `json:"kind"`
	Label   string        `json:"label"`
	Text    string        `json:"text"`
	Start   time.Duration `json:"start"`
	End     time.Duration `json:"end"`
	Servers []int         `json:"servers"` // servers that the fault targets
	Links   [][2]int      `json:"links"`   // server-to-server links that are affected, if known
	Own     bool          `json:"own"`     // whether the user added the fault
	// Repairs is set if this entry is a recovery rather than a fault. It identifies the component,
	// such as the disk or the network links, whose earlier faults it ends.
	Repairs sim.Part `json:"repairs,omitempty"`
	Affects sim.Part `json:"affects,omitempty"` // see sim.Traits
	ByType  bool     `json:"byType,omitempty"`  // whether the fault acts on individual messages instead of cutting its links
	Pauses  bool     `json:"pauses,omitempty"`
	Damages bool     `json:"damages,omitempty"` // whether the disk may lose synced data
}

// Turn is a change of a server's role or term.
type Turn struct {
	At       time.Duration `json:"at"`
	Up       bool          `json:"up"`
	Role     node.Role     `json:"role"`
	RoleName string        `json:"roleName"`
	Term     string        `json:"term"`
}

// ExpectedSpan is a period during which an expectation was not met.
type ExpectedSpan struct {
	Start time.Duration `json:"start"`
	End   time.Duration `json:"end"`
	Label string        `json:"label"`
}

// Violation is a violation of a property, together with the last event at or before its time.
type Violation struct {
	runrecord.Violation
	Event uint64 `json:"event"`
}

// Position is a point in a run, given as a time and the number of the last event at or before that
// time.
type Position struct {
	At    time.Duration `json:"at"`
	Event uint64        `json:"event"`
}

// Run is a [Recording] together with the recorded events, from which it produces details on demand.
type Run struct {
	Recording
	Result  *lab.Result
	CloseUp *runrecord.CloseUp // recorded events; only a subrange if the Run was created by [Part]

	marks  []Mark          // all marks, including commits
	before uint64          // number of events that precede the recorded range
	times  []time.Duration // time of every event in the run
	order  []int           // schedule index of each element of Faults
}

// Record runs a scenario and records all of its events. Unlike [Link.Record], it accepts scenarios
// and protocols that are not built in.
func Record(s lab.Scenario, p lab.Protocol, seed uint64) *Run {
	result, closeUp := lab.Record(s, p, seed)
	return NewRun(result, closeUp, 0)
}

// NewRun builds a Run from a recording that starts at the first event. The own argument is the
// number of faults at the end of the schedule that the user added.
func NewRun(r *lab.Result, closeUp *runrecord.CloseUp, own int) *Run {
	times := make([]time.Duration, len(closeUp.Events))
	for i := range closeUp.Events {
		times[i] = closeUp.Events[i].At
	}
	return describeRun(&Run{Result: r, CloseUp: closeUp, times: times}, own)
}

func describeRun(run *Run, own int) *Run {
	r, closeUp := run.Result, run.CloseUp
	run.Recording = Recording{
		Scenario: r.Scenario.Name, Protocol: r.Protocol.Name, Family: cmp.Or(r.Protocol.Family, r.Protocol.Name), Seed: fmt.Sprint(r.Seed),
		Title: cmp.Or(r.Scenario.Title, r.Scenario.Name, "A run"), About: r.Scenario.Story, Fingerprint: fmt.Sprintf("%016x", r.Fingerprint),
		Verdict: r.Verdict.String(), Failure: r.Violation,
		Length: r.Length, Events: uint64(len(run.times)), Messages: messagesOf(closeUp), Legend: closeUp.Legend,
		Roles: rolesOf(closeUp), Conditions: closeUp.Conditions,
		Requests: r.Scenario.Workload.Driver == nil && len(r.Scenario.Clients) > 0,
		Servers:  []string{}, Clients: []string{}, Times: []time.Duration{},
	}
	run.addChecks()
	if r.Messages != nil {
		run.Queue = r.Summary().Queue
	}
	for _, span := range r.BrokenSpans() {
		run.Expected = append(run.Expected, ExpectedSpan{span.Start, span.End, span.Label})
	}
	run.Chunk, run.Picture = ChunkEvents, run.outline()
	for i := 0; i < len(run.times); i += ChunkEvents {
		run.Times = append(run.Times, run.times[i])
	}
	run.nameMachines()
	run.addFaults(own)
	run.marks = marksOf(run)
	run.splitMarks()
	return run
}

func (r *Run) addChecks() {
	checks := r.Result.Checks()
	r.Properties = append([]runrecord.Property{}, checks.Properties...)
	r.Violations = []Violation{}
	r.Stopped = checks.Stopped
	for _, found := range checks.Violations {
		found.At = min(found.At, r.Length) // the page shows a violation from its time on, and cannot go past the end
		v := Violation{found, r.EventAt(found.At)}
		r.Violations = append(r.Violations, v)
		if v.IsReported {
			r.Broken = &v
		}
	}
}

// rolesOf returns the changes in each server's role or term.
func rolesOf(closeUp *runrecord.CloseUp) [][]Turn {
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

// messagesOf returns the message types that the protocol declares, in its order. If the protocol
// declares none, it returns every type that was sent.
func messagesOf(closeUp *runrecord.CloseUp) []string {
	names := append([]string{}, closeUp.Messages...)
	if len(names) > 0 {
		return names
	}
	for i := range closeUp.Events {
		if e := &closeUp.Events[i]; e.Kind == sim.Sent && !slices.Contains(names, describe.Name(e.Message)) {
			names = append(names, describe.Name(e.Message))
		}
	}
	return names
}

// EventAt returns the number of the last event at or before the given time.
func (r *Run) EventAt(at time.Duration) uint64 {
	i, _ := slices.BinarySearch(r.times, at+1)
	return uint64(i)
}

// hosts returns the user-defined server names.
func (r *Run) hosts() hosts.Names { return r.Result.Protocol.Hosts }

func (r *Run) nameMachines() {
	clients := len(r.Result.Scenario.Clients)
	for i := range r.CloseUp.Events {
		if id := r.CloseUp.Events[i].Machine; !isServer(id) {
			clients = max(clients, int(id-FirstClient)+1)
		}
	}
	for i := range r.CloseUp.Servers {
		r.Servers = append(r.Servers, r.hosts().Of(node.ID(i+1)))
	}
	for i := range clients {
		r.Clients = append(r.Clients, sim.Name(FirstClient+node.ID(i)))
	}
}

// FirstClient is the node ID of client C1. All server IDs are lower.
const FirstClient = 1001

func isServer(id node.ID) bool { return id < FirstClient }

// MachineIndex converts a node ID to the machine index used by the page. The zero ID maps to -1.
func (r *Run) MachineIndex(id node.ID) int {
	if isServer(id) {
		return int(id) - 1
	}
	return r.CloseUp.Servers + int(id-FirstClient)
}

func (r *Run) addFaults(own int) {
	faults := r.Result.Faults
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
		start, end := r.Result.FaultSpan(f)
		_, onlyDelays := faultfield.As[sim.SlowNetwork](f)
		keepsLinks := onlyDelays || t.ByType || t.Duplicates
		shown := Fault{n + 1, f.Kind(), r.Result.FaultLabel(f), r.hosts().Replace(f.String()), start, end, []int{}, r.repairedBy(f), i >= len(faults)-own, t.Repairs, t.Affects, keepsLinks, t.Pauses, t.Damages || t.Lies}
		named, _ := sim.TargetOf(f).Machines()
		if a := slices.IndexFunc(r.CloseUp.Affected, func(a runrecord.Affected) bool { return a.Fault == f }); a >= 0 {
			named = r.CloseUp.Affected[a].Servers
			links := r.CloseUp.Affected[a].Links
			if t.ByType && len(links) == len(r.Servers)*(len(r.Servers)-1) {
				links = nil // the fault targets message types rather than specific links
			}
			for _, link := range links {
				shown.Links = append(shown.Links, [2]int{int(link[0]) - 1, int(link[1]) - 1})
			}
		}
		if t.Repairs != "" && t.Repairs != sim.PartLinks { // a recovery affects no server, but the page needs its targets
			named = r.serversIn(sim.TargetOf(f))
		}
		for _, id := range named {
			if isServer(id) {
				shown.Servers = append(shown.Servers, int(id)-1)
			}
		}
		r.Faults = append(r.Faults, shown)
	}
}

// serversIn returns the servers that a fault target includes.
func (r *Run) serversIn(t sim.Target) (servers []node.ID) {
	for i := range r.Servers {
		if includesServer(t, i) {
			servers = append(servers, node.ID(i+1))
		}
	}
	return servers
}

// repairedBy returns the directed server-to-server links that a recovery restores.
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

// includesServer reports whether a fault target includes the given server. An empty target includes
// every server.
func includesServer(t sim.Target, server int) bool {
	return t == "" || t == sim.All || t.Includes(sim.Machine(node.ID(server+1)))
}

// Target converts a machine index, as used by the page, to a fault target.
func (r *Run) Target(machine int) (sim.Target, error) {
	switch servers := len(r.Servers); {
	case machine >= 0 && machine < servers:
		return sim.Machine(node.ID(machine + 1)), nil
	case machine >= servers && machine < servers+len(r.Clients):
		return sim.Machine(FirstClient + node.ID(machine-servers)), nil
	}
	return "", fmt.Errorf("there is no machine %d", machine)
}

// ScheduleIndex returns the position in the run's fault schedule of the fault with the given
// [Fault.Index].
func (r *Run) ScheduleIndex(fault int) int { return r.order[fault-1] }

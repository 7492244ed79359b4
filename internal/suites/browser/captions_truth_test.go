package browser

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"quorumlab/internal/draw/recording"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/play"
	"quorumlab/sim"
	"quorumlab/trace"
)

// This file records what really happens in a run, for comparison with the player's captions. For a
// simulated run, it reads the world and its handlers, and does not use the player's recording.

type logEntry struct{ term, value string }

type serverState struct {
	up, paused             bool
	hasRun                 bool // it has started at least once
	wiped                  bool // a fault has wiped its disk since it last started
	role                   node.Role
	roleName, term         string
	first, last, committed uint64
	log                    map[uint64]logEntry // without holes
	insight                node.Insight
	timerIsSet             bool
}

func (s serverState) runs() bool  { return s.up && !s.paused }
func (s serverState) leads() bool { return s.up && s.role == node.LeaderRole }

type clusterState struct {
	servers map[string]serverState
	cut     map[[2]string]bool // links that carry no messages, ignoring filters
	broken  map[[2]string]bool // also links on which a filter drops every message
}

// where returns the sorted names of the servers that pass a test.
func (c *clusterState) where(test func(name string, s serverState) bool) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(c.servers)) {
		if test(name, c.servers[name]) {
			names = append(names, name)
		}
	}
	return names
}

type sentMessage struct{ to, text string }

// A step is a handler call, a fault event or a trace command, together with its effects.
type step struct {
	at            time.Duration
	kind          string // the name of an event kind, or a trace command
	machine, peer string
	text          string // the message, timer name, note, error or fault description
	reason        string // why the message was dropped
	sent          []sentMessage
	notes         []string // coverage points that the handler reached
	dropped       int      // number of messages that a drop command removed
	results       string   // output of a trace command
	before, after *clusterState
	probed        *clusterState // the state at the latest probe; a pause can end without an event
}

// A probe is the state of a simulated run between two events.
type probe struct {
	At    time.Duration `json:"time"`
	Event int           `json:"event"` // number of the preceding event
	state *clusterState
}

// witness records a simulated run.
type witness struct {
	world      *sim.World
	servers    map[string]serverState         // only the fields that are derived from events
	logs       map[string]map[uint64]logEntry // a cache, because a log can be long; see Observe
	cut        map[[2]string]bool
	broken     map[[2]string]bool
	steps      []*step // the step of each event, indexed by event number - 1
	probes     []probe
	unfinished *step // the step whose effects are not yet known
	previous   sim.Event
}

const probeInterval = 20 * time.Millisecond

// witnessRun performs the run that a link identifies, and probes it until the given time.
func witnessRun(t *testing.T, link string, until time.Duration) (*witness, *lab.Result) {
	t.Helper()
	l, err := recording.ParseLink(link)
	if err != nil {
		t.Fatal(err)
	}
	s, p, err := l.Setting()
	if err != nil {
		t.Fatal(err)
	}
	w := &witness{servers: make(map[string]serverState), logs: make(map[string]map[uint64]logEntry)}
	for id := range node.ID(s.Servers) {
		w.servers[sim.Name(id+1)] = serverState{}
	}
	r := lab.Observe(s, p, l.Seed, func(world *sim.World) {
		w.world = world
		world.Observe(w)
		world.WatchCuts(func(connected func(from, to node.ID) bool) { w.cut = w.linksWithout(connected) })
		world.WatchLinks(func(connected func(from, to node.ID) bool) { w.broken = w.linksWithout(connected) })
		for at := time.Duration(7); at < until; at += probeInterval {
			world.At(at, func() {
				now := w.state()
				w.finishStep(now)
				w.probes = append(w.probes, probe{at, len(w.steps), now})
			})
		}
	})
	if r.Err != nil {
		t.Fatalf("%s: %v", link, r.Err)
	}
	return w, r
}

func (w *witness) linksWithout(connected func(from, to node.ID) bool) map[[2]string]bool {
	links := make(map[[2]string]bool)
	for from := range node.ID(len(w.servers)) {
		for to := range node.ID(len(w.servers)) {
			if from != to && !connected(from+1, to+1) {
				links[[2]string{sim.Name(from + 1), sim.Name(to + 1)}] = true
			}
		}
	}
	return links
}

func (w *witness) state() *clusterState {
	c := &clusterState{make(map[string]serverState), w.cut, w.broken}
	for i := range node.ID(len(w.servers)) {
		id, name := i+1, sim.Name(i+1)
		s := w.servers[name]
		s.wiped = s.wiped || w.world.DiskState(id).Wiped
		w.servers[name] = s
		if h := w.world.Handler(id); h != nil && s.up {
			s.paused = w.world.Paused(id)
			s.read(h)
			if w.logs[name] == nil {
				w.logs[name] = s.readLog(h)
			}
			s.log = w.logs[name]
			s.timerIsSet = w.world.Deadline(id, s.insight.Timer) > 0
		}
		c.servers[name] = s
	}
	return c
}

func (s *serverState) read(h node.Handler) {
	status := h.(node.StatusReporter).Status()
	s.role, s.roleName, s.term = status.Role, status.RoleName, status.TermName
	s.first, s.last, s.committed = status.First, status.Last, status.Committed
	s.insight = h.(node.InsightReporter).Insight()
}

func (s *serverState) readLog(h node.Handler) map[uint64]logEntry {
	log := make(map[uint64]logEntry)
	for i := max(s.first, 1); i <= s.last; i++ {
		if e := h.(node.LogReporter).LogEntry(i); e != (node.LogEntry{}) {
			log[i] = logEntry{fmt.Sprint(e.Term), cmp.Or(e.Name, e.Command)}
		}
	}
	return log
}

func (w *witness) finishStep(now *clusterState) {
	if w.unfinished != nil {
		w.unfinished.after = now
	}
	w.unfinished = nil
}

// Observe implements sim.Observer. It is called before an event takes effect.
func (w *witness) Observe(e *sim.Event) {
	previous := w.previous
	w.previous = *e
	isOutput := e.Kind == sim.Sent || e.Kind == sim.Noted
	isLostOutput := e.Kind == sim.Dropped && previous.Kind == sim.Sent && e.MessageID == previous.MessageID
	if e.At == previous.At && (isLostOutput || isOutput && e.Machine == previous.Machine) {
		w.addEvent(w.steps[len(w.steps)-1], e)
		return
	}
	now := w.state()
	w.finishStep(now)
	s := &step{at: e.At, kind: e.Kind.String(), machine: sim.Name(e.Machine), peer: sim.Name(e.Peer), before: now}
	s.probed = now
	if len(w.probes) > 0 {
		s.probed = w.probes[len(w.probes)-1].state
	}
	w.unfinished = s
	w.addEvent(s, e)
	name := s.machine
	delete(w.logs, name) // only a machine's own events can change its log
	server, isServer := w.servers[name]
	switch e.Kind {
	case sim.Sent, sim.Delivered:
		s.text = messageText(e.Message)
	case sim.Dropped:
		s.machine, s.peer, s.text, s.reason = s.peer, s.machine, messageText(e.Message), e.Reason.String()
	case sim.Expired:
		if namer, ok := w.world.Handler(e.Machine).(node.TimerNamer); ok {
			s.text = namer.TimerName(e.Timer)
		}
	case sim.Started:
		server = serverState{up: true, hasRun: true}
	case sim.Crashed, sim.Exited:
		server.up = false
	case sim.FaultBegan, sim.FaultEnded:
		s.text = sim.Describe(e.Note.(sim.Fault)).Short
		w.unfinished = nil // a fault's effects include the events that follow at the same time
		w.world.At(e.At+1, func() { s.after = w.state() })
	}
	if e.Err != nil {
		s.text = e.Err.Error()
	}
	if isServer {
		w.servers[name] = server
	}
}

func (w *witness) addEvent(s *step, e *sim.Event) {
	w.steps = append(w.steps, s)
	switch e.Kind {
	case sim.Sent:
		s.sent = append(s.sent, sentMessage{sim.Name(e.Peer), messageText(e.Message)})
	case sim.Noted:
		s.notes = append(s.notes, fmt.Sprint(e.Note))
	}
}

// messageText returns a message in the form Type(fields), which is also how a trace prints it.
func messageText(m node.Message) string {
	if s, ok := m.(fmt.Stringer); ok {
		return s.String()
	}
	_, name, _ := strings.Cut(fmt.Sprintf("%T", m), ".")
	return fmt.Sprintf("%s(%+v)", name, m)
}

// stateOfView returns the state of the cluster at one step of a trace.
func stateOfView(v *trace.View) *clusterState {
	c := &clusterState{servers: make(map[string]serverState), cut: make(map[[2]string]bool)}
	c.broken = c.cut
	roles := map[string]node.Role{"follower": node.FollowerRole, "candidate": node.CandidateRole, "leader": node.LeaderRole}
	for _, s := range v.Servers {
		state := serverState{
			up: s.Up, hasRun: true, role: roles[s.Role], roleName: s.RoleName, term: s.TermName,
			first: s.First, committed: s.Committed, insight: s.Insight, timerIsSet: s.Waits, log: make(map[uint64]logEntry),
		}
		if s.First > 0 {
			state.last = s.First + uint64(len(s.Entries)) - 1
		}
		for i, e := range s.Entries {
			if e != (trace.Entry{}) {
				state.log[s.First+uint64(i)] = logEntry{cmp.Or(e.Term, "0"), e.Text}
			}
		}
		c.servers[s.Name] = state
		for _, peer := range v.Servers {
			if s.Cut != peer.Cut {
				c.cut[[2]string{s.Name, peer.Name}] = true
			}
		}
	}
	return c
}

var (
	serverArgument = regexp.MustCompile(`server=(\d+)`)
	deliveryLine   = regexp.MustCompile(`(?m)^(S\d+) -> (S\d+) (.*?)(?:: (S\d+ is down|.*cut.*))?$`)
)

// stepOfTrace returns the step that leads to the current position of a trace.
func stepOfTrace(steps play.Steps) *step {
	moment := steps.Moments[steps.At-1]
	s := &step{kind: strings.Fields(moment.Do)[0], results: moment.Results, after: stateOfView(&steps.View)}
	s.before = s.after
	if steps.Before == nil {
		return s
	}
	s.before = stateOfView(steps.Before)
	if m := serverArgument.FindStringSubmatch(moment.Do); m != nil {
		s.machine = "S" + m[1]
	}
	for _, timer := range steps.Before.Timers {
		if timer.Do == moment.Do {
			s.text = timer.Label
		}
	}
	isDelivery := s.kind == "deliver" || s.kind == "duplicate"
	if m := deliveryLine.FindStringSubmatch(moment.Results); m != nil && isDelivery {
		s.kind, s.peer, s.machine, s.text = "delivered", m[1], m[2], m[3]
		switch {
		case strings.HasSuffix(m[4], "down"):
			s.kind, s.reason = "dropped", "machine down"
		case m[4] != "":
			s.kind, s.reason = "dropped", "cut"
		}
	}
	name := func(index int) string { return fmt.Sprint("S", index+1) }
	for _, m := range steps.View.Messages {
		if !containsMessage(steps.Before, m) {
			s.sent = append(s.sent, sentMessage{name(m.To), m.Text})
		}
	}
	for _, m := range steps.Before.Messages {
		if strings.HasPrefix(moment.Do, "drop") && !containsMessage(&steps.View, m) {
			s.kind, s.peer, s.machine, s.text = "dropped", name(m.From), name(m.To), m.Text
			s.dropped++
		}
	}
	return s
}

func containsMessage(v *trace.View, m trace.UnderWay) bool {
	return slices.ContainsFunc(v.Messages, func(other trace.UnderWay) bool { return other.Number == m.Number })
}

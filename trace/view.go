package trace

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"quorumlab/internal/simulation/describe"
	"quorumlab/internal/simulation/fakemachine"
	"quorumlab/node"
)

// View is a snapshot of a [World] for display in a user interface. Each Do field within it contains
// the command that performs the corresponding action.
type View struct {
	Servers    []Server         `json:"servers"`
	Messages   []UnderWay       `json:"messages"` // in-flight messages, oldest first
	Timers     []Action         `json:"timers"`
	Actions    []Action         `json:"actions"`
	Invariants []node.Invariant `json:"invariants"`
	Broken     string           `json:"broken"` // text of the first violation; empty if all invariants hold
	// Violation is the structured form of Broken. It is nil unless the protocol reported the
	// violation as a *node.Violation.
	Violation *node.Violation `json:"violation,omitempty"`
	// Types lists the protocol's message types; see node.MessageLister.
	Types  []string    `json:"types"`
	Legend node.Legend `json:"legend"`
	// Chosen lists the chosen values, and is nil unless the protocol is Synod. It can have more
	// than one element only for the deliberately flawed drafts.
	Chosen []Choice `json:"chosen,omitzero"`
	// Impossible, if not empty, explains why no run can reach the user-specified initial state.
	// Invariant checks are meaningless in that case.
	Impossible string `json:"impossible,omitempty"`
	// Runs contains the example runs from the last command, if that command was find.
	Runs []Run `json:"runs,omitempty"`
}

// Server describes the current state of one server in a [View].
type Server struct {
	Name      string  `json:"name"`
	Up        bool    `json:"up"`
	Cut       bool    `json:"cut"`  // whether the server is listed in the current cut command
	Text      string  `json:"text"` // the server's line in the output of the state command
	Role      string  `json:"role"` // protocol-independent role: "follower", "candidate", "leader" or empty
	RoleName  string  `json:"roleName"`
	Term      uint64  `json:"term"`
	TermName  string  `json:"termName"`
	First     uint64  `json:"first"` // index of the first entry in Entries
	Committed uint64  `json:"committed"`
	Applied   uint64  `json:"applied"`
	Entries   []Entry `json:"entries"`

	Insight node.Insight `json:"insight"`
	Waits   bool         `json:"waits"` // whether Insight.Timer is pending
	// Accepted is the value that a single-decree acceptor has accepted.
	Accepted string `json:"accepted,omitempty"`
	// Disk is the state that a stopped server had when it crashed, and is nil for a running server.
	// Its entries up to index Stored had been synced.
	Disk   *Server `json:"disk,omitempty"`
	Stored uint64  `json:"stored"`
}

// Entry describes a log entry in a [View]. Both fields are empty for a hole in the log. Term alone is
// empty for a chosen value that a Paxos server has learned without its ballot.
type Entry struct {
	Term string `json:"term"` // term or ballot, formatted for display
	Text string `json:"text"` // the command, if it is printable
}

// UnderWay describes an in-flight message in a [View].
type UnderWay struct {
	Number    int    `json:"id"`
	From      int    `json:"from"` // zero-based server index, like To
	To        int    `json:"to"`
	Type      string `json:"type"`
	Text      string `json:"text"`
	Plain     string `json:"plain"`   // plain-English description; see node.Explainer
	Blocked   string `json:"blocked"` // why the message cannot be delivered now: "cut", "down" or empty
	Do        string `json:"do"`
	Drop      string `json:"drop"`
	Duplicate string `json:"duplicate"`

	Label  string `json:"label"`  // short label for diagrams; may be empty
	Fields string `json:"fields"` // one "name: value" line per field of the message

	Refusal bool `json:"refusal,omitempty"` // whether the message is a rejection; see node.Refuser
}

// Action is an event that the user can trigger next, such as firing a timer or crashing a server.
type Action struct {
	Server int    `json:"server"` // zero-based server index, or -1 for a cluster-wide action
	Kind   string `json:"kind"`   // the command's name
	Label  string `json:"label"`
	Do     string `json:"do"`
}

// View returns the current state of the servers and all events that can happen next. After a find
// command, the servers show the state that the answer is about, including any assumed disk contents.
func (w *World) View() View {
	v := View{Servers: []Server{}, Messages: []UnderWay{}, Timers: []Action{}, Actions: []Action{}, Invariants: w.checkedInvariants()}
	v.Types, v.Legend = append([]string{}, w.types...), w.legend
	v.Chosen = w.choices()
	v.Runs = w.runs
	switch {
	case w.suppressed != nil:
		v.Impossible = w.suppressed.Error()
	case w.initial.flaw != nil && !w.initial.unchecked:
		v.Impossible = w.initial.impossible().Error()
	}
	if w.broken != nil {
		v.Broken = oneLine(w.broken.Error())
		v.Violation, _ = errors.AsType[*node.Violation](w.broken)
	}
	for _, m := range w.machines {
		v.Servers = append(v.Servers, w.server(m))
		for _, a := range m.Timers {
			v.Timers = append(v.Timers, Action{int(m.ID()) - 1, "timer", m.TimerName(a.ID), w.fireCommand(m, a.ID)})
		}
		v.Actions = append(v.Actions, w.actions(m)...)
	}
	if w.answered != nil && w.answered.servers != nil {
		v.Servers = w.answered.servers
	}
	if len(w.machines) > 0 {
		v.Actions = append(v.Actions, w.clusterActions()...)
	}
	links := make(map[[2]node.ID]int)
	for _, m := range w.messages {
		links[[2]node.ID{m.From, m.To}]++
		v.Messages = append(v.Messages, w.describeMessage(m, links[[2]node.ID{m.From, m.To}]))
	}
	return v
}

// maxShownEntries is the maximum number of log entries per server in a View.
const maxShownEntries = 100

func (w *World) server(m *machine) Server {
	s := Server{Name: fmt.Sprintf("S%d", m.ID()), Up: m.Handler != nil, Cut: slices.Contains(w.cut, m.ID()), Text: m.text(), Entries: []Entry{}}
	s.Stored = m.stored
	if !s.Up {
		s.Disk = m.stopped
	}
	if reporter, ok := m.Handler.(node.InsightReporter); ok {
		s.Insight = reporter.Insight()
		s.Accepted = s.Insight.Accepted.Command
		s.Waits = s.Insight.Timeout > 0 && slices.ContainsFunc(m.Timers, func(t fakemachine.Timer) bool { return t.ID == s.Insight.Timer })
	}
	reporter, ok := m.Handler.(node.StatusReporter)
	if !ok {
		return s
	}
	status := describe.Status(reporter)
	s.Role = [...]string{"", "follower", "candidate", "leader"}[min(status.Role, node.LeaderRole)]
	s.RoleName = status.RoleName
	s.Term = status.Term
	s.TermName = status.TermName
	s.First = status.First
	s.Committed = status.Committed
	s.Applied = status.Applied
	log, ok := m.Handler.(node.LogReporter)
	if !ok || status.First == 0 {
		return s
	}
	if status.Last >= maxShownEntries {
		s.First = max(s.First, status.Last-maxShownEntries+1)
	}
	for i := s.First; i <= status.Last; i++ {
		s.Entries = append(s.Entries, describeEntry(log.LogEntry(i)))
	}
	return s
}

// describeEntry converts a log entry to its display form.
func describeEntry(e node.LogEntry) Entry {
	if e.Term == 0 && e.Text == "" {
		return Entry{}
	}
	term, text := cmp.Or(e.TermName, fmt.Sprint(e.Term)), e.Text
	if e.Term == 0 {
		term = ""
	}
	switch {
	case e.Name != "":
		text = e.Name
	case e.Command != "" && isPrintable(e.Command):
		text = e.Command
	case e.Command != "":
		text = ""
	}
	return Entry{term, text}
}

func isPrintable(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
}

// commandText returns a command's text if it is printable, and its size otherwise.
func commandText(command []byte) string {
	if isPrintable(string(command)) {
		return string(command)
	}
	return fmt.Sprintf("%d bytes", len(command))
}

// describeMessage converts a message to its display form. nth is the message's one-based position
// among the in-flight messages with the same sender and receiver.
func (w *World) describeMessage(m Message, nth int) UnderWay {
	u := UnderWay{
		Number: m.Number, From: int(m.From) - 1, To: int(m.To) - 1,
		Type: describe.Type(m.Message), Text: oneLine(describe.Value(m.Message)),
		Label: describe.Label(m.Message, commandText), Fields: describe.Fields(m.Message, commandText),
		Refusal: describe.IsRefusal(m.Message),
	}
	if explainer, ok := m.Message.(node.Explainer); ok {
		u.Plain = explainer.Explain()
	}
	switch {
	case w.separated(m.From, m.To):
		u.Blocked = "cut"
	case w.machines[m.To-1].Handler == nil:
		u.Blocked = "down"
	}
	which := fmt.Sprintf(" from=%d to=%d", m.From, m.To)
	if nth > 1 {
		which += fmt.Sprintf(" nth=%d", nth)
	}
	u.Do = "deliver" + which
	u.Drop = "drop" + which
	u.Duplicate = "duplicate" + which
	return u
}

// fireCommand returns the command that fires timer t on machine m.
func (w *World) fireCommand(m *machine, t node.Timer) string {
	for _, c := range w.protocol.Timers {
		if c.Timer == t {
			return fmt.Sprintf("%s server=%d", c.Command, m.ID())
		}
	}
	return fmt.Sprintf("fire server=%d timer=%s", m.ID(), timerArgument(m.TimerName(t)))
}

// actions returns the actions that the user can perform on a server.
func (w *World) actions(m *machine) []Action {
	action := func(name, label string) Action {
		return Action{int(m.ID()) - 1, name, label, fmt.Sprintf("%s server=%d", name, m.ID())}
	}
	if m.Handler == nil {
		return []Action{action("start", "Restart")}
	}
	cut := Action{int(m.ID()) - 1, "cut", "Isolate", cutCommand(append(slices.Clone(w.cut), m.ID()))}
	if slices.Contains(w.cut, m.ID()) {
		cut.Label, cut.Do = "Reconnect", cutCommand(slices.DeleteFunc(slices.Clone(w.cut), func(id node.ID) bool { return id == m.ID() }))
	}
	var all []Action
	if !w.protocol.NoClients {
		all = append(all, action("request", "Send it a request"), action("read", "Send it a read"))
	}
	return append(all, action("stop", "Crash"), action("crash", "Crash and restart"), cut)
}

// cutCommand returns the command that partitions exactly the given servers from the rest of the
// cluster.
func cutCommand(servers []node.ID) string {
	if len(servers) == 0 {
		return "heal"
	}
	slices.Sort(servers)
	return "cut servers=" + serverList(servers)
}

// clusterActions returns the actions that apply to the whole cluster.
func (w *World) clusterActions() []Action {
	var all []Action
	add := func(name, label, do string) { all = append(all, Action{-1, name, label, do}) }
	if len(w.messages) > 0 {
		add("deliver", "Deliver all", "deliver")
		add("drop", "Drop all", "drop")
	}
	if len(w.cut) > 0 {
		add("heal", "Heal the network", "heal")
	}
	add("wait", "Wait 200 ms", "wait ms=200")
	return all
}

// checkedInvariants returns the cluster's invariants, except those that its settings disable.
func (w *World) checkedInvariants() []node.Invariant {
	all := append([]node.Invariant{}, w.cluster.Invariants...)
	if w.cluster.skipped == nil {
		return all
	}
	skipped := w.cluster.skipped()
	return slices.DeleteFunc(all, func(i node.Invariant) bool { return slices.Contains(skipped, i.Name) })
}

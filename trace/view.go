package trace

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"quorumlab/internal/worlds/describe"
	"quorumlab/internal/worlds/fakemachine"
	"quorumlab/node"
)

// View is a World as a page shows it. Each Do is the command that does what it describes.
type View struct {
	Servers    []Server         `json:"servers"`
	Messages   []UnderWay       `json:"messages"` // oldest first
	Timers     []Action         `json:"timers"`
	Actions    []Action         `json:"actions"`
	Invariants []node.Invariant `json:"invariants"`
	Broken     string           `json:"broken"` // the first violation; empty if all invariants hold
	// Violation is the same in parts, if the protocol has returned it as this type.
	Violation *node.Violation `json:"violation,omitempty"`
	// Types are the protocol's message types, see node.MessageLister.
	Types  []string    `json:"types"`
	Legend node.Legend `json:"legend"`
	// Chosen is nil unless the protocol is Synod. Only its drafts can choose more than one value.
	Chosen []Choice `json:"chosen,omitzero"`
	// Impossible says why no run leads to the state that was typed. The invariants mean nothing then.
	Impossible string `json:"impossible,omitempty"`
	// Runs are those that the last command has found, if it was find.
	Runs []Run `json:"runs,omitempty"`
}

// Server is a server in its current state.
type Server struct {
	Name      string  `json:"name"`
	Up        bool    `json:"up"`
	Cut       bool    `json:"cut"`  // it is cut off from the others
	Text      string  `json:"text"` // as the command "state" prints it
	Role      string  `json:"role"` // follower, candidate or leader, whatever the protocol calls it; may be empty
	RoleName  string  `json:"roleName"`
	Term      uint64  `json:"term"`
	TermName  string  `json:"termName"`
	First     uint64  `json:"first"` // index of the first entry in Entries
	Committed uint64  `json:"committed"`
	Applied   uint64  `json:"applied"`
	Entries   []Entry `json:"entries"`

	Insight node.Insight `json:"insight"`
	Waits   bool         `json:"waits"` // the timer of Insight is set
	// Accepted is the value of an acceptor without a log.
	Accepted string `json:"accepted,omitempty"`
	// Disk is the state in which a server that is down has crashed. Of its entries, those up to Stored were synced.
	Disk   *Server `json:"disk,omitempty"`
	Stored uint64  `json:"stored"`
}

// Entry is an entry of a log. Its term is empty if there is none.
type Entry struct {
	Term string `json:"term"` // or ballot, as people write it
	Text string `json:"text"` // the command, if it can be read
}

// UnderWay is a message under way.
type UnderWay struct {
	Number    int    `json:"id"`
	From      int    `json:"from"` // servers, from 0
	To        int    `json:"to"`
	Type      string `json:"type"`
	Text      string `json:"text"`
	Plain     string `json:"plain"`   // see node.Explainer
	Blocked   string `json:"blocked"` // why it can't arrive now: "cut" or "down"
	Do        string `json:"do"`
	Drop      string `json:"drop"`
	Duplicate string `json:"duplicate"`

	Label  string `json:"label"`  // beside the message in pictures; may be empty
	Fields string `json:"fields"` // a line "name: value" for each

	Refusal bool `json:"refusal,omitempty"` // see node.Refuser
}

// Action is something that may happen.
type Action struct {
	Server int    `json:"server"` // from 0, or -1 if it concerns the whole cluster
	Kind   string `json:"kind"`   // the command's name
	Label  string `json:"label"`
	Do     string `json:"do"`
}

// View returns everything that may happen next, and the state of the servers.
func (w *World) View() View {
	v := View{Servers: []Server{}, Messages: []UnderWay{}, Timers: []Action{}, Actions: []Action{}, Invariants: append([]node.Invariant{}, w.cluster.Invariants...)}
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

// maxShownEntries limits the entries of a log that a page shows.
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
	status := reporter.Status()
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

// describeEntry describes an entry of a log.
func describeEntry(e node.LogEntry) Entry {
	if e.Term == 0 && e.Text == "" {
		return Entry{}
	}
	term, text := cmp.Or(e.TermName, fmt.Sprint(e.Term)), e.Text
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

// commandText returns a command as it was typed, or else its size.
func commandText(command []byte) string {
	if isPrintable(string(command)) {
		return string(command)
	}
	return fmt.Sprintf("%d bytes", len(command))
}

// describeMessage describes a message, which is the nth from its sender to its receiver.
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

// fireCommand returns the command that lets a timer fire.
func (w *World) fireCommand(m *machine, t node.Timer) string {
	for _, c := range w.protocol.Timers {
		if c.Timer == t {
			return fmt.Sprintf("%s server=%d", c.Command, m.ID())
		}
	}
	return fmt.Sprintf("fire server=%d timer=%s", m.ID(), timerArgument(m.TimerName(t)))
}

// actions lists what a user can do with a server.
func (w *World) actions(m *machine) []Action {
	action := func(name, label string) Action {
		return Action{int(m.ID()) - 1, name, label, fmt.Sprintf("%s server=%d", name, m.ID())}
	}
	if m.Handler == nil {
		return []Action{action("start", "Restart")}
	}
	cut := Action{int(m.ID()) - 1, "cut", "Cut off", cutCommand(append(slices.Clone(w.cut), m.ID()))}
	if slices.Contains(w.cut, m.ID()) {
		cut.Label, cut.Do = "Reconnect", cutCommand(slices.DeleteFunc(slices.Clone(w.cut), func(id node.ID) bool { return id == m.ID() }))
	}
	var all []Action
	if !w.protocol.NoClients {
		all = append(all, action("request", "Send it a request"), action("read", "Send it a read"))
	}
	return append(all, action("stop", "Crash"), action("crash", "Crash and restart"), cut)
}

// cutCommand returns the command that cuts off exactly these servers.
func cutCommand(servers []node.ID) string {
	if len(servers) == 0 {
		return "heal"
	}
	slices.Sort(servers)
	return "cut servers=" + serverList(servers)
}

// clusterActions lists what a user can do with the cluster.
func (w *World) clusterActions() []Action {
	var all []Action
	add := func(name, label, do string) { all = append(all, Action{-1, name, label, do}) }
	if len(w.messages) > 0 {
		add("deliver", "Deliver all", "deliver")
		add("drop", "Lose all", "drop")
	}
	if len(w.cut) > 0 {
		add("heal", "Heal the network", "heal")
	}
	add("wait", "Wait 200 ms", "wait ms=200")
	return all
}

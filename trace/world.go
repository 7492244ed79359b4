package trace

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/worlds/describe"
	"quorumlab/node"
	"quorumlab/rsm"
)

// World is a cluster in which nothing happens by itself: each command makes one thing
// happen.
type World struct {
	protocol   Protocol
	commands   []command
	machines   []*machine
	messages   []Message // under way, oldest first
	lastNumber int       // messages so far
	earlier    int       // messages of the clusters before this one
	cut        []node.ID // servers that are cut off from the others
	cluster    Cluster   // without Called and Sent after the first violation
	broken     error     // the first violation
	sequence   uint64    // of the client's last request
	types      []string  // see View
	legend     node.Legend

	members      []node.ID // of the command cluster
	settings     map[string]string
	reconfigured bool     // a command has tried to change the members
	history      []string // the commands since the cluster began, without find
	initial      initialState
	suppressed   error                           // why the first violation doesn't count
	spent        struct{ questions, states int } // by find, also in the clusters before this one
	asked        bool                            // the last command was find
	runs         []Run                           // that the last command has found

	output strings.Builder // by the current command
	watch  func(Part)      // see Watch

	delivered int // see LastStep
	responded bool
}

// Message is a message under way.
type Message struct {
	Number   int // 1, 2, 3, and so on, in the order in which they were sent
	From, To node.ID
	Message  node.Message
}

func (m Message) String() string {
	return fmt.Sprintf("S%d -> S%d %s", m.From, m.To, describe.Value(m.Message))
}

func (m Message) isAmong(servers []node.ID) bool {
	return slices.Contains(servers, m.From) && slices.Contains(servers, m.To)
}

// client is the ID of the machine from which all requests come.
const client node.ID = 1001

// New returns an empty world. Its first command has to be "cluster".
func New(p Protocol) *World { return &World{protocol: p, commands: p.commands()} }

// Broken returns the first violation of an invariant, or nil. Afterwards, the invariants
// are not checked any more. What follows from an impossible typed state is only a warning.
func (w *World) Broken() error { return w.broken }

// Part is a part of a command that delivers messages: one of them.
type Part struct {
	Do      string // the command that would end after this part
	Results string // of this part
}

// Watch makes the world call a function after each part of a command.
func (w *World) Watch(f func(Part)) { w.watch = f }

// LastStep describes the last command, or its last part. It returns the number of the message that it
// tried to deliver, or 0, and whether a server answered the client.
func (w *World) LastStep() (delivered int, responded bool) { return w.delivered, w.responded }

func (w *World) printLine(format string, arguments ...any) {
	w.output.WriteString(strings.TrimRight(oneLine(fmt.Sprintf(format, arguments...)), " \t") + "\n")
}

// oneLine puts a text on one line. A result with blank lines would need another syntax.
func oneLine(text string) string { return strings.Join(strings.FieldsFunc(text, isBreak), " ") }

func isBreak(r rune) bool { return r == '\n' || r == '\r' }

// noteText describes what a handler has noted.
func noteText(note any) string {
	switch note.(type) {
	case error, node.Mark:
		return fmt.Sprint(note)
	}
	return describe.Value(note)
}

// check checks the invariants after a call of a handler.
func (w *World) check(m *machine) {
	w.checkTermIsNew(m)
	if w.cluster.Called == nil {
		return
	}
	if err := w.cluster.Called(m.ID(), m.Handler); err != nil {
		w.fail(err)
	}
}

func (w *World) fail(err error) {
	if w.broken != nil || w.suppressed != nil {
		return
	}
	w.cluster.Called = nil
	w.cluster.Sent = nil
	w.suppressed = w.impossibleStateError()
	if w.suppressed == nil {
		w.broken = err
		w.printLine(violationLine+"%v", err)
		return
	}
	if w.initial.flaw == nil {
		w.warn("%v", w.suppressed)
	}
	w.warn("the invariants are no longer checked, because the typed state breaks one: %v", err)
}

// hasSetting reports whether the cluster has one of some settings.
func (w *World) hasSetting(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		_, has := w.settings[name]
		return has
	})
}

// send puts a message under way. The trace shows messages to others than servers at once.
func (w *World) send(m Message) {
	if m.To < 1 || int(m.To) > len(w.machines) {
		w.responded = true
		w.printLine("  S%d -> client: %s", m.From, describe.Value(m.Message))
		return
	}
	w.lastNumber++
	m.Number = w.lastNumber
	w.messages = append(w.messages, m)
}

// sendFromClient sends a server a message from the client.
func (w *World) sendFromClient(m *machine, message node.Message) {
	m.event(true, func() { m.Handler.Receive(client, message) })
}

// request returns the client's next request.
func (w *World) request(readOnly bool) rsm.Request {
	w.sequence++
	return rsm.Request{Client: 7, Sequence: w.sequence, Command: fmt.Appendf(nil, "c%d", w.sequence), ReadOnly: readOnly}
}

// separated reports whether two servers are on different sides of the cut.
func (w *World) separated(a, b node.ID) bool {
	return slices.Contains(w.cut, a) != slices.Contains(w.cut, b)
}

// arrive delivers a message that is no longer in the list.
func (w *World) arrive(m Message) {
	w.delivered, w.responded = m.Number, false
	to := w.machines[m.To-1]
	switch {
	case w.separated(m.From, m.To):
		w.printLine("%v: cut", m)
	case to.Handler == nil:
		w.printLine("%v: S%d is down", m, m.To)
	default:
		w.printLine("%v", m)
		to.event(false, func() { to.Handler.Receive(m.From, m.Message) })
	}
}

// deliverUntil delivers messages and their answers, oldest first. Messages to or from other
// servers than those in only stay under way, but count as well. It returns the count.
func (w *World) deliverUntil(limit int, only []node.ID, done func() bool) (count int) {
	command := "deliver"
	if only != nil {
		command += " only=" + serverList(only)
	}
	next := 0 // those before it stay under way
	for count < limit && next < len(w.messages) && !done() {
		count++
		m := w.messages[next]
		if only != nil && !m.isAmong(only) {
			next++
			continue
		}
		w.messages = slices.Delete(w.messages, next, next+1)
		before := w.output.Len()
		w.arrive(m)
		if w.watch != nil {
			w.watch(Part{fmt.Sprintf("%s max=%d", command, count), w.output.String()[before:]})
		}
	}
	return count
}

// Messages returns the messages under way, oldest first.
func (w *World) Messages() []Message { return slices.Clone(w.messages) }

// serverList returns servers as the value of an argument.
func serverList(servers []node.ID) string {
	return "(" + strings.ReplaceAll(strings.Trim(fmt.Sprint(servers), "[]"), " ", ",") + ")"
}

package trace

import (
	"fmt"
	"strings"

	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/trace/internal/draft"
)

// Protocol tells a World how to run a protocol. Only Cluster is necessary.
type Protocol struct {
	Name    string
	Title   string // for people to choose it
	Servers int    // the number of servers if the trace doesn't say; zero means 3
	// Cluster returns a new cluster, given the initial members and the settings of the
	// cluster command. Its error says what to type.
	Cluster   func(members []node.ID, settings map[string]string) (Cluster, error)
	Settings  []Setting
	NoClients bool // the servers ignore requests
	// Timers have commands of their own. The others fire with the command "fire".
	Timers []TimerCommand
	// TimerNames names them in the list of commands. A nil pointer to the type of the servers will do.
	TimerNames node.TimerNamer
	// A timer without a delay fires in the event that sets it. Those in Held fire there only
	// if the event is a client's message. Otherwise they can be picked, like other timers.
	Held []node.Timer
	// State returns what the command "state" prints of a server. Nil means its String
	// method, or its status.
	State func(h node.Handler) string
	// WriteLog writes what the command "log" says to an empty disk. Log is an example of its
	// arguments: term, if the protocol needs one, and entries.
	Log      string
	WriteLog func(env node.Env, term uint64, entries []string) error
	// Force changes the members without checking whether this is allowed.
	Force func(h node.Handler, from node.ID, m rsm.ChangeMembership)

	dialect *dialect // only in Raft and Paxos
}

// Cluster is what a World needs to run one cluster.
type Cluster struct {
	Server node.Factory
	// Called and Sent return a violation of an invariant. Called looks at a server after each
	// call, and Sent at each message. They may be nil.
	Called func(id node.ID, h node.Handler) error
	Sent   func(from node.ID, m node.Message) error
	// Invariants are those that they check, the most important first.
	Invariants []node.Invariant

	tally *draft.Tally // only in Synod
}

// Setting is an argument of the cluster command.
type Setting struct {
	Form  string // "prevote", "snapshot=NUMBER", or "reads=index|lease" for one of these values
	About string
}

// TimerCommand is a command that fires a timer.
type TimerCommand struct {
	Command string
	Timer   node.Timer
}

// text describes the machine's state on one line.
func (m *machine) text() string {
	if m.Handler == nil {
		return "down"
	}
	if m.world.protocol.State != nil {
		return oneLine(m.world.protocol.State(m.Handler))
	}
	if s, ok := m.Handler.(fmt.Stringer); ok {
		return oneLine(s.String())
	}
	if s, ok := m.Handler.(node.StatusReporter); ok {
		status := s.Status()
		return oneLine(fmt.Sprintf("%s %s log=%d commit=%d applied=%d", status.RoleName, status.TermName, status.Last, status.Committed, status.Applied))
	}
	return "up"
}

// timerArgument turns the name of a timer into a value: "catch-up" for "catch-up timer".
func timerArgument(name string) string {
	return strings.ReplaceAll(strings.TrimSuffix(strings.ToLower(name), " timer"), " ", "-")
}

// timerList lists the pending timers.
func (m *machine) timerList() string {
	if len(m.Timers) == 0 {
		return "no timers"
	}
	var names []string
	for _, a := range m.Timers {
		names = append(names, m.TimerName(a.ID))
	}
	return strings.Join(names, ", ")
}

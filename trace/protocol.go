package trace

import (
	"fmt"
	"strings"

	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/trace/internal/draft"
)

// Protocol describes how a [World] runs a protocol. Only the Cluster field is required.
type Protocol struct {
	Name    string
	Title   string // human-readable name, shown when choosing a protocol
	Servers int    // default cluster size; if zero, it defaults to 3
	// Cluster creates a cluster from the initial members and the settings passed to the cluster
	// command. If the settings are invalid, it returns an error that suggests a fix.
	Cluster   func(members []node.ID, settings map[string]string) (Cluster, error)
	Settings  []Setting
	NoClients bool // whether the servers ignore client requests
	// Timers lists the timers that have a dedicated command. All other timers are fired with the
	// fire command.
	Timers []TimerCommand
	// TimerNames supplies the timer names for the usage text. A nil pointer of the server's type is
	// sufficient.
	TimerNames node.TimerNamer
	// Held lists the zero-delay timers that fire automatically only if they were set while handling
	// a client message. In other events, they stay pending until a command fires them. Zero-delay
	// timers that are not listed always fire within the event that sets them.
	Held []node.Timer
	// State returns the text that the state command prints for a server. If State is nil, the
	// server's String method is used, or else its status.
	State func(h node.Handler) string
	// WriteLog, if non-nil, implements the log command by writing the given term and entries to an
	// empty disk. Log is an example of the command's arguments for the usage text: entries, and
	// term if the protocol needs it.
	Log      string
	WriteLog func(env node.Env, term uint64, entries []string) error
	// Force, if non-nil, implements the force command, which changes the membership without the
	// usual safety checks.
	Force func(h node.Handler, from node.ID, m rsm.ChangeMembership)

	dialect *dialect // set only for Raft and Paxos
}

// Cluster contains the server factory and the invariant checks for one cluster.
type Cluster struct {
	Server node.Factory
	// Called and Sent check the invariants, and return an error for a violation. Called runs after
	// every handler call, and Sent runs for every message. Either may be nil.
	Called func(id node.ID, h node.Handler) error
	Sent   func(from node.ID, m node.Message) error
	// Invariants lists the invariants that Called and Sent check, most important first.
	Invariants []node.Invariant

	tally   *draft.Tally    // set only for Synod
	skipped func() []string // returns the Invariants that the settings disable; may be nil
}

// Setting describes a protocol-specific argument of the cluster command.
type Setting struct {
	Form  string // syntax, such as "prevote", "snapshot=NUMBER" or "reads=index|lease"
	About string
}

// TimerCommand is a command that fires a timer.
type TimerCommand struct {
	Command string
	Timer   node.Timer
}

// text returns a one-line summary of the machine's state.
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

// timerArgument converts a timer's name to the form used in the fire command, such as "catch-up"
// for "catch-up timer".
func timerArgument(name string) string {
	return strings.ReplaceAll(strings.TrimSuffix(strings.ToLower(name), " timer"), " ", "-")
}

// timerList returns the names of the pending timers, for use in error messages.
func (m *machine) timerList() string {
	if len(m.Timers) == 0 {
		return "none"
	}
	var names []string
	for _, a := range m.Timers {
		names = append(names, m.TimerName(a.ID))
	}
	return strings.Join(names, ", ")
}

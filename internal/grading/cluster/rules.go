package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/checkers/paperrules"
	"quorumlab/internal/grading/steer"
	"quorumlab/internal/grading/steps"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// These constants name the rules that every exercise checks. An exercise can explain them in the
// terms of its own paper by adding them to Exercise.Rules.
const (
	StateMachineSafety = "State Machine Safety"
	AppliedOnce        = "Commands Are Applied Once"
	LeaderLasts        = "A Working Leader Lasts"
	LeaderIsElected    = "A Leader Is Elected"
	LogIsCompacted     = "The Log Is Compacted"
	Linearizability    = "Linearizability"
	ServiceResumes     = "Liveness"
	LeftBehind         = steer.LeftBehind
	majoritySuffices   = "A Majority Suffices"
	messagesWithoutEnd = "Messages Without End"
)

var commonRules = map[string]Rule{
	steps.Panic: {Text: "a server must never panic"},
	steer.OldAnswer: {
		Text: "messages can be delayed indefinitely, so a server must never reuse a request ID, even after a restart",
		Hint: "How does the server distinguish this stale reply from a current one? A counter resets after a crash unless it is persisted or starts from a random value.",
	},
	majoritySuffices:   {Text: "the service must remain available as long as a majority of the servers is up", Hint: "Two out of three servers form a majority. Does each server count itself?"},
	messagesWithoutEnd: {Hint: "Look for two message handlers that keep replying to each other."},
}

// Judge checks a protocol's invariants during one run.
type Judge interface {
	// Check is called after each call to a server's handler.
	Check(s *Server) error
	// CheckEnd is called at the end of the run, long after the last fault.
	CheckEnd(all []*Server) error
}

// Server is the state of one server as a [Judge] sees it.
type Server struct {
	ID      node.ID
	Name    string
	Handler node.Handler
	Now     node.Status
	Before  node.Status // status after the previous call; zero if the server has just started
	Elected bool        // whether the server became leader of a new term in this call
	Started bool        // whether the server started or restarted in this call
}

// Broken returns an error that reports a violation of the named rule. It formats the details as
// fmt.Sprintf does.
func Broken(rule, format string, details ...any) error {
	return &node.Violation{Invariant: rule, Detail: fmt.Sprintf(format, details...)}
}

// maxCalls is the number of handler calls after which a run is assumed to be in a message loop. A
// typical run needs about 2,000.
const maxCalls = 50_000

// checker implements lab.Invariants.
type checker struct {
	indexes  paperrules.Indexes
	stage    *Stage
	judge    Judge
	steps    steps.Watcher // nil if individual steps are not checked
	long     bool          // whether the run builds up large log backlogs; see package steer
	calls    int
	servers  []*Server
	booting  map[node.ID]bool // servers that have not been checked since their latest boot
	applied  []string         // commands in the order in which they were first applied
	misapply error            // first violation found while applying a command
}

func newChecker(s *Stage, w watching) *checker {
	c := &checker{stage: s, judge: s.Judge(), booting: make(map[node.ID]bool)}
	if w != noSteps && s.Steps != nil {
		c.steps = s.Steps(w == allSteps)
	}
	return c
}

// factory returns a node.Factory that creates the student's servers, instrumented so that the
// checker can observe them.
func (c *checker) factory(newServer Maker, servers []node.ID, machine func() rsm.StateMachine, snapshotEvery int) node.Factory {
	build := func(env node.Env) node.Handler {
		// Comparing handlers cannot detect a restart, because they need not be distinct or comparable.
		c.booting[env.ID()] = true
		return newServer(env, servers, c.follow(env.ID(), machine().(*store)), snapshotEvery)
	}
	if c.steps == nil {
		return build
	}
	return func(env node.Env) node.Handler { return c.steps.Watch(env, build) }
}

// Check implements lab.Invariants.
func (c *checker) Check(id node.ID, h node.Handler) error {
	if c.steps == nil {
		return c.checkGuarantees(id, h)
	}
	err := c.steps.Wrong()
	if err == nil {
		err = c.checkGuarantees(id, h)
	}
	if v := (*node.Violation)(nil); errors.As(err, &v) {
		return Broken(v.Invariant, "%s\n%s", v.Detail, c.steps.Last())
	}
	return err
}

func (c *checker) checkGuarantees(id node.ID, h node.Handler) error {
	reporter, ok := h.(node.StatusReporter)
	if !ok {
		return Broken("Status", "%T has no Status method; keep the paper.State field that the skeleton embeds", h)
	}
	c.calls++
	if c.calls > maxCalls && !c.long {
		return Broken(messagesWithoutEnd, "the servers are still sending messages in a loop after %d events", maxCalls)
	}
	s := c.server(id)
	s.Started = c.booting[id]
	if s.Started {
		delete(c.booting, id)
		s.Handler, s.Now = h, node.Status{}
	}
	s.Before, s.Now = s.Now, reporter.Status()
	if err := cmp.Or(
		c.indexes.Check(h, "First", s.Now.First),
		c.indexes.Check(h, "Last", s.Now.Last),
		c.indexes.Check(h, "Applied", s.Now.Applied),
	); err != nil {
		return Broken("Status", "%v", err)
	}
	s.Elected = s.Now.Role == node.LeaderRole && (s.Before.Role != node.LeaderRole || s.Before.Term != s.Now.Term)
	if err := c.judge.Check(s); err != nil {
		return err // more informative than c.misapply, so report it first
	}
	return cmp.Or(c.misapply, c.checkCompaction(s))
}

func (c *checker) server(id node.ID) *Server {
	for _, s := range c.servers {
		if s.ID == id {
			return s
		}
	}
	s := &Server{ID: id, Name: sim.Name(id)}
	c.servers = append(c.servers, s)
	return s
}

// apply checks a command that the named server is about to apply, given the commands that it has
// already applied. Every write is unique, so a repeated write means that it was applied twice.
func (c *checker) apply(name string, before []string, command string) {
	n := len(before)
	switch {
	case c.misapply != nil:
	case n < len(c.applied) && c.applied[n] == command: // already checked when the first server applied it
	case strings.Contains(command, "=") && slices.Contains(before, command):
		c.misapply = Broken(AppliedOnce, "%s applies %s a second time", name, command)
	case n == len(c.applied):
		c.applied = append(c.applied, command)
	case n > len(c.applied):
		c.misapply = Broken(StateMachineSafety, "%s has applied %d commands, but the other servers have applied only %d", name, n, len(c.applied))
	default:
		c.misapply = Broken(StateMachineSafety, "%s applies %s as command %d, but another server applied %s at that position", name, command, n+1, c.applied[n])
	}
}

// CheckAll implements lab.Invariants.
func (c *checker) CheckAll() error {
	leads := func(s *Server) bool { return s.Now.Role == node.LeaderRole }
	if c.stage.Leader && !slices.ContainsFunc(c.servers, leads) {
		return Broken(LeaderIsElected, "there is no leader at the end of the run, long after the last fault")
	}
	return c.judge.CheckEnd(c.servers)
}

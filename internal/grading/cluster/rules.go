package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/grading/steer"
	"quorumlab/internal/grading/steps"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// The rules that all exercises check. An exercise may explain them in the words of its paper.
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
	steps.Panic: {Text: "a server never panics"},
	steer.OldAnswer: {
		Text: "a message can arrive at any later time, so a server never gives two questions the same number, not even after a restart",
		Hint: "What tells this answer from a new one? A counter starts again after a crash, unless it is saved, or begins at a random number.",
	},
	majoritySuffices:   {Text: "the service works as long as a majority of the servers does", Hint: "Two of three servers are a majority. Does a server count itself?"},
	messagesWithoutEnd: {Hint: "Which message is answered with another one that is answered in turn?"},
}

// Judge checks the rules of a protocol in one run.
type Judge interface {
	// Check is called after each call of a server's handler.
	Check(s *Server) error
	// CheckEnd is called at the end, long after the last fault.
	CheckEnd(all []*Server) error
}

// Server is what a server shows.
type Server struct {
	ID      node.ID
	Name    string
	Handler node.Handler
	Now     node.Status
	Before  node.Status // after the call before; zero if the server has just started
	Elected bool        // it has just become leader, or leader of another term
}

// Broken returns the violation of a rule.
func Broken(rule, format string, details ...any) error {
	return &node.Violation{Invariant: rule, Detail: fmt.Sprintf(format, details...)}
}

// maxCalls is far above what a run needs, which is about 2,000.
const maxCalls = 50_000

// checker implements lab.Invariants.
type checker struct {
	stage    *Stage
	judge    Judge
	steps    steps.Watcher // or nil
	long     bool          // a steered run with backlogs
	calls    int
	servers  []*Server
	applied  []string // commands, in the order of the first server that applied them
	misapply error    // the first wrong one
}

func newChecker(s *Stage, w watching) *checker {
	c := &checker{stage: s, judge: s.Judge()}
	if w != noSteps && s.Steps != nil {
		c.steps = s.Steps(w == allSteps)
	}
	return c
}

// factory makes a student's servers, such that the checker sees what they do.
func (c *checker) factory(newServer Maker, servers []node.ID, machine func() rsm.StateMachine, snapshotEvery int) node.Factory {
	build := func(env node.Env) node.Handler {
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
		return Broken("Status", "%T has no method Status; keep the embedded paper.State of the skeleton", h)
	}
	c.calls++
	if c.calls > maxCalls && !c.long {
		return Broken(messagesWithoutEnd, "after %d events, messages still cause ever more messages", maxCalls)
	}
	s := c.server(id)
	if s.Handler != h {
		s.Handler, s.Now = h, node.Status{} // it has restarted
	}
	s.Before, s.Now = s.Now, reporter.Status()
	s.Elected = s.Now.Role == node.LeaderRole && (s.Before.Role != node.LeaderRole || s.Before.Term != s.Now.Term)
	if err := c.judge.Check(s); err != nil {
		return err // it says more than that another command was applied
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

// apply is called before a server applies a command, after those that it applied before.
// Each write is a different command.
func (c *checker) apply(name string, before []string, command string) {
	n := len(before)
	switch {
	case c.misapply != nil:
	case n < len(c.applied) && c.applied[n] == command: // it was checked on the first server
	case strings.Contains(command, "=") && slices.Contains(before, command):
		c.misapply = Broken(AppliedOnce, "%s applies %s a second time", name, command)
	case n == len(c.applied):
		c.applied = append(c.applied, command)
	case n > len(c.applied):
		c.misapply = Broken(StateMachineSafety, "%s has applied %d commands, and the other servers only %d", name, n, len(c.applied))
	default:
		c.misapply = Broken(StateMachineSafety, "command %d that %s applies is %s, and on another server it was %s", n+1, name, command, c.applied[n])
	}
}

// CheckAll implements lab.Invariants.
func (c *checker) CheckAll() error {
	leads := func(s *Server) bool { return s.Now.Role == node.LeaderRole }
	if c.stage.Leader && !slices.ContainsFunc(c.servers, leads) {
		return Broken(LeaderIsElected, "there is no leader at the end, long after the last fault")
	}
	return c.judge.CheckEnd(c.servers)
}

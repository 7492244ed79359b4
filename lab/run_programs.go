package lab

import (
	"fmt"

	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// Programs are the programs of a run that live outside the simulator, see package programs. The
// world's driver connects them with it.
type Programs interface {
	// Server makes the handler that connects a server's program. Client does the same for a
	// client machine, whose handler sends its requests to itself.
	Server(env node.Env) node.Handler
	Client(env node.Env, inner node.Factory) node.Handler
	// Down describes a machine that is down.
	Down(id node.ID) string
	// Close ends the programs. The world may still be examined.
	Close()
}

// Switches says how the goroutines of programs are interrupted at locks, channel operations, atomics and go
// statements. With the zero value, each goroutine runs until it waits.
type Switches struct {
	// By is "random", or "pct" for the priorities of Burckhardt et al., "A Randomized Scheduler with
	// Probabilistic Guarantees of Finding Bugs" (ASPLOS 2010).
	By string `json:"by"`
	// Every is the average number of such operations between two random switches, or two changes of priority.
	Every int `json:"every"`
}

// validate returns an error for the first invalid field.
func (s Switches) validate() error {
	switch {
	case s == Switches{}:
		return nil
	case s.By != "random" && s.By != "pct":
		return fmt.Errorf("by: %.40q is unknown; want random or pct", s.By)
	case s.Every < 2:
		return fmt.Errorf("every: %d is less than 2", s.Every)
	}
	return nil
}

// checkAffected returns an error for a fault that only programs notice, or only other implementations.
func (p Protocol) checkAffected(faults sim.Schedule, hasHandlers bool) error {
	for i, f := range faults {
		switch t := sim.TraitsOf(f); {
		case p.Programs == nil && !hasHandlers && t.OnlyPrograms:
			return fmt.Errorf("fault %d (%v) affects only the programs of package programs, and consumers with a handler; leave it out", i+1, f)
		case p.Programs != nil && (t.OnlyHandlers || t.Successor != "" || t.Members != "" || t.Does != "" && !p.performs(t.Does)):
			return fmt.Errorf("fault %d (%v) can't affect a program; leave it out", i+1, p.hosts().Replace(f.String()))
		}
	}
	return nil
}

// performs reports whether the programs of the protocol know an action.
func (p Protocol) performs(action string) bool {
	return action == "restart" || action == "upgrade" || p.Performs != nil && p.Performs(action)
}

// withPrograms returns the factory of a client machine.
func (s *simulation) withPrograms(client node.Factory) node.Factory {
	if s.programs == nil {
		return client
	}
	return func(env node.Env) node.Handler { return s.programs.Client(env, client) }
}

// finalChecker is implemented by Programs that have a check of their own at the end.
type finalChecker interface{ Checking() bool }

// programsCheck starts the final check of the programs, if they have one, and reports whether it goes on.
func (s *simulation) programsCheck() bool {
	p, ok := s.programs.(finalChecker)
	return ok && p.Checking()
}

// logKeeper is implemented by Programs that keep what they print.
type logKeeper interface{ Logs() map[string][]byte }

// programsLogs returns what the programs have printed, if they keep that.
func (s *simulation) programsLogs() map[string][]byte {
	if p, ok := s.programs.(logKeeper); ok {
		return p.Logs()
	}
	return nil
}

// close ends the programs and the handlers of the run.
func (s *simulation) close() {
	if h := handlersOf(s.pluggedIn()); h != nil {
		h.StopHandlers()
	}
	if s.programs != nil {
		s.programs.Close()
	}
}

// startPrograms starts the programs of the run, if the protocol has any.
func (s *simulation) startPrograms(protocol Protocol) Protocol {
	if protocol.Programs == nil {
		return protocol
	}
	p := s.plan
	s.programs = protocol.Programs(s.world, Replay{
		Scenario: p.scenario.Name, Protocol: protocol.Name, Seed: s.plan.seed, Servers: p.Servers, Clients: p.Clients, Duration: p.Duration,
		Schedule: s.planned, OutsideOnly: p.outsideOnly, branch: p.branch, Switches: p.switches,
		Failure: p.expected, choices: p.choices,
	})
	protocol.Server = func([]node.ID, func() rsm.StateMachine, Settings) node.Factory { return s.programs.Server }
	return protocol
}

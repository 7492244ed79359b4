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
func (w Switches) validate() error {
	switch {
	case w == Switches{}:
		return nil
	case w.By != "random" && w.By != "pct":
		return fmt.Errorf("by: %.40q is unknown; want random or pct", w.By)
	case w.Every < 2:
		return fmt.Errorf("every: %d is less than 2", w.Every)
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
func (e *simulation) withPrograms(client node.Factory) node.Factory {
	if e.programs == nil {
		return client
	}
	return func(env node.Env) node.Handler { return e.programs.Client(env, client) }
}

// finalChecker is implemented by Programs that have a check of their own at the end.
type finalChecker interface{ Checking() bool }

// programsCheck starts the final check of the programs, if they have one, and reports whether it goes on.
func (e *simulation) programsCheck() bool {
	p, ok := e.programs.(finalChecker)
	return ok && p.Checking()
}

// logKeeper is implemented by Programs that keep what they print.
type logKeeper interface{ Logs() map[string][]byte }

// programsLogs returns what the programs have printed, if they keep that.
func (e *simulation) programsLogs() map[string][]byte {
	if p, ok := e.programs.(logKeeper); ok {
		return p.Logs()
	}
	return nil
}

// close ends the programs and the handlers of the run.
func (e *simulation) close() {
	if h := handlersOf(e.pluggedIn()); h != nil {
		h.StopHandlers()
	}
	if e.programs != nil {
		e.programs.Close()
	}
}

// startPrograms starts the programs of the run, if the protocol has any.
func (e *simulation) startPrograms(p Protocol) Protocol {
	if p.Programs == nil {
		return p
	}
	s := e.plan
	e.programs = p.Programs(e.world, Replay{
		Scenario: s.scenario.Name, Protocol: p.Name, Seed: e.plan.seed, Servers: s.Servers, Clients: s.Clients, Duration: s.Duration,
		Schedule: e.planned, OutsideOnly: s.outsideOnly, branch: s.branch, Switches: s.switches,
		Failure: s.expected, choices: s.choices,
	})
	p.Server = func([]node.ID, func() rsm.StateMachine, Settings) node.Factory { return e.programs.Server }
	return p
}

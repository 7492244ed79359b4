package lab

import (
	"math/rand/v2"
	"time"

	"quorumlab/lab/internal/schedules"
	"quorumlab/lab/workload"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// pacedDriver has consumers that hurry at the end of a run, to empty their queues.
type pacedDriver interface {
	// KeepPace delays that for at least a time after the producers have stopped, and returns the new moment.
	KeepPace(d time.Duration) (until time.Duration)
}

// handlerDriver has consumers that may run a user's function. Only HandlerClients works if none does.
type handlerDriver interface {
	HandlerClients() []int
	StartHandlers(w *sim.World)
	StopHandlers()
	HandlersAreBusy() bool
	HandlersReached(line string) bool
	CrashPoints(r *rand.Rand, downtime time.Duration) map[string]sim.CrashPoint
}

// handlersOf returns nil for a driver without handlers.
func handlersOf(d workload.Driver) handlerDriver {
	if h, ok := d.(handlerDriver); ok && len(h.HandlerClients()) > 0 {
		return h
	}
	return nil
}

// crashWatcher is a driver that needs to know when its consumers are down.
type crashWatcher interface{ WatchCrashes(*sim.World) }

// prepareConsumers is called before the clients boot.
func (e *simulation) prepareConsumers() {
	p := e.plan
	if h := handlersOf(e.pluggedIn()); h != nil {
		h.StartHandlers(e.world)
	}
	paced, ok := e.pluggedIn().(pacedDriver)
	if !ok || !p.keepsPace {
		return
	}
	if driver, ok := paced.(crashWatcher); ok {
		driver.WatchCrashes(e.world)
	}
	e.overtime = paced.KeepPace(p.Duration) - p.Duration + p.extraDrain
}

// movementWatcher is a driver that needs to know which messages a queue gives up.
type movementWatcher interface{ Moved(mq.Movement) }

// withMovements returns state machines that tell a queue's driver which messages they give up.
func (e *simulation) withMovements(machine func() rsm.StateMachine) func() rsm.StateMachine {
	driver, ok := e.pluggedIn().(movementWatcher)
	if !ok || machine == nil {
		return machine
	}
	return func() rsm.StateMachine {
		made := machine()
		if queue, ok := made.(*mq.Machine); ok {
			queue.Follow(driver.Moved)
		}
		return made
	}
}

// busyHandlers says why a run has no verdict.
const busyHandlers = "The handlers were still busy at the end, so it is unknown whether something was lost. " +
	"Lower the Rate or the Duration, add consumers, or let the handler acknowledge each message within its lease."

// handlerMachines returns the clients that have a handler.
func (p *draft) handlerMachines() (machines []node.ID) {
	if p.Workload.Driver == nil || p.hasPrograms {
		return nil
	}
	ctx := p.driverContext(schedules.Servers(p.Servers), new(uint64), func() time.Duration { return 0 })
	if h := handlersOf(p.Workload.Driver(ctx)); h != nil {
		for _, number := range h.HandlerClients() {
			machines = append(machines, workload.ClientID(number))
		}
	}
	return machines
}

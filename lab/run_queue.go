package lab

import (
	"time"

	"quorumlab/mq"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// pacedDriver has consumers that hurry at the end of a run, to empty their queues.
type pacedDriver interface {
	// KeepPace delays that for at least a time after the producers have stopped, and returns the new moment.
	KeepPace(d time.Duration) (until time.Duration)
}

// crashWatcher is a driver that needs to know when its consumers are down.
type crashWatcher interface{ WatchCrashes(*sim.World) }

// prepareConsumers is called before the clients boot.
func (s *simulation) prepareConsumers() {
	p := s.plan
	if h := handlersOf(s.pluggedIn()); h != nil {
		h.StartHandlers(s.world)
	}
	paced, ok := s.pluggedIn().(pacedDriver)
	if !ok || !p.keepsPace {
		return
	}
	if driver, ok := paced.(crashWatcher); ok {
		driver.WatchCrashes(s.world)
	}
	s.overtime = paced.KeepPace(p.Duration) - p.Duration + p.extraDrain
}

// movementWatcher is a driver that needs to know which messages a queue gives up.
type movementWatcher interface{ Moved(mq.Movement) }

// withMovements returns state machines that tell a queue's driver which messages they give up.
func (s *simulation) withMovements(machine func() rsm.StateMachine) func() rsm.StateMachine {
	driver, ok := s.pluggedIn().(movementWatcher)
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

package lab

import (
	"time"

	"quorumlab/mq"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// pacedDriver is implemented by drivers whose consumers speed up at the end of a run to drain their
// queues.
type pacedDriver interface {
	// KeepPace postpones the speed-up until at least d after the producers stop, and returns the
	// time at which it will start.
	KeepPace(d time.Duration) (until time.Duration)
}

// crashWatcher is implemented by drivers that need to know when their consumers are down.
type crashWatcher interface{ WatchCrashes(*sim.World) }

// prepareConsumers starts the consumer handlers and configures how the consumers drain their
// queues. It must be called before the clients boot.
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

// movementWatcher is implemented by drivers that need to know when a message enters a queue, or
// leaves it without being acknowledged.
type movementWatcher interface{ Moved(mq.Movement) }

// withMovements wraps a state machine constructor so that each replica reports its mq.Movement
// events to the driver, if the driver is a movementWatcher.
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

// busyHandlers explains that a run has no verdict because its consumer handlers had not finished.
const busyHandlers = "The handlers were still busy when the run ended, so it is unknown whether any messages were lost. " +
	"Reduce Rate or Duration, add consumers, or make the handler acknowledge each message before its lease expires."

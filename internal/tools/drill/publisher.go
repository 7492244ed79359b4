package drill

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"quorumlab/internal/tools/drill/client"
)

// There is one publisher for each combination of server and queue. A publisher sends a burst of
// messages without waiting, and then waits for the broker to confirm all of them.
const (
	// burstInterval is the interval between bursts to a queue. It limits a drill to 400 messages
	// per second.
	burstInterval = 100 * time.Millisecond
	// defaultMaxPending is the number of undelivered messages in a queue at which bursts shrink to
	// a single message. This lets a slow consumer catch up, and keeps the drill below broker limits
	// such as Mosquitto's 1,000 queued messages.
	defaultMaxPending = 400
	// preCrashMaxPending is a higher limit on undelivered messages that applies just before a
	// crash, so that publishers are still sending at full rate when the crash occurs.
	preCrashMaxPending = 800
)

// focus is a mode that changes the publishers' behaviour just before or after a fault.
type focus int

const (
	noFocus     focus = iota
	bothQueues        // publishers may fill both queues up to preCrashMaxPending
	onlyBacklog       // like bothQueues, but only to the queue that has no consumer
	catchingUp        // publish to the backlog queue one message at a time, so that its consumer can catch up
)

// publish runs all the publishers until ctx is done.
func (w *workload) publish(ctx context.Context) {
	var all sync.WaitGroup
	for publisher := range len(queues) * w.Servers {
		server, queue := publisher/len(queues), queues[publisher%len(queues)]
		all.Go(func() {
			for ctx.Err() == nil {
				_ = w.attempt(ctx, server, queue, fmt.Sprint("publisher-", publisher), func(s session) error {
					return w.sendBursts(s, publisher)
				})
				_ = sleep(ctx, retryInterval)
			}
		})
	}
	all.Wait()
}

// sendBursts publishes bursts of messages until an error occurs or the session ends.
func (w *workload) sendBursts(s session, publisher int) error {
	publish, err := w.protocol.Connect(s.ctx, s.Endpoint)
	if err != nil {
		return err
	}
	interval := burstInterval * time.Duration(w.Servers)
	for {
		next := time.Now().Add(interval)
		s.progress()
		errs := make([]error, w.burstSize(s.Queue, publisher))
		var responses sync.WaitGroup
		for i := range errs {
			m := w.send(s.Queue, publisher)
			wait := publish(m.Value)
			responses.Go(func() {
				offset, err := wait()
				w.recordResponse(m, offset, err == nil)
				errs[i] = err
			})
		}
		responses.Wait()
		if err := cmp.Or(errs...); err != nil {
			return err
		}
		if err := sleep(s.ctx, time.Until(next)); err != nil {
			return err
		}
	}
}

// burstSize returns the number of messages in a publisher's next burst.
func (w *workload) burstSize(queue string, publisher int) int {
	current, _ := w.focus.Load().(focus)
	limit := defaultMaxPending
	if current == bothQueues || current == onlyBacklog {
		limit = preCrashMaxPending
	}
	switch {
	case current == onlyBacklog && queue == liveQueue:
		return 0
	case current == catchingUp && queue == backlogQueue:
		return 1
	case !w.isOpen(), w.waiting(publisher)+client.MaxInFlight > limit/w.Servers:
		return 1 // A single message is enough to show whether the broker is working.
	}
	return client.MaxInFlight
}

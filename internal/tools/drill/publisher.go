package drill

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"quorumlab/internal/tools/drill/client"
)

// Each server has a publisher for each queue. A publisher sends a burst of messages without waiting,
// and then waits for all their confirmations.
const (
	// burstInterval is the time between two bursts to a queue, so a drill sends at most 400 messages a second.
	burstInterval = 100 * time.Millisecond
	// defaultMaxPending is how many messages may wait in a queue before its bursts shrink to one message.
	// A slow consumer can then catch up, and the drill stays below limits such as Mosquitto's 1,000 messages.
	defaultMaxPending = 400
	// preCrashMaxPending replaces defaultMaxPending just before a crash, which has to hit whole bursts.
	preCrashMaxPending = 800
)

// focus changes what the publishers send before and after a fault.
type focus int

const (
	noFocus     focus = iota
	bothQueues        // They may fill the queues up to preCrashMaxPending.
	onlyBacklog       // The same, but those of the live queue send nothing.
	catchingUp        // Those of the backlog send single messages, so that its consumer soon reaches its end.
)

// publish runs all publishers.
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

// sendBursts publishes until there is an error or the session ends.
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

// burstSize returns how many messages a publisher sends next.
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
		return 1 // This still shows whether the broker works.
	}
	return client.MaxInFlight
}

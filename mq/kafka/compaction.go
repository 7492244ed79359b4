package kafka

import (
	"time"

	"quorumlab/internal/queue/topics"
	"quorumlab/internal/queue/topics/records"
	"quorumlab/mq"
	"quorumlab/mq/front"
)

const (
	// cleanerInterval is how often a server looks for partitions to compact.
	cleanerInterval = 500 * time.Millisecond
	// uncleanableBackoff is how long it leaves a partition alone that has a damaged batch.
	uncleanableBackoff = time.Hour
)

// compactTopics compacts topics while this server leads, until the gateway stops.
func (g *gateway) compactTopics() {
	failedAt := map[topics.Partition]time.Time{}
	for g.pause(cleanerInterval) {
		for _, plan := range g.dueCleanings() {
			if time.Since(failedAt[plan.Partition]) < uncleanableBackoff {
				continue
			}
			if err := g.clean(plan); err != nil {
				g.Log.Error("Kafka: a partition can't be compacted", "topic", plan.Topic, "partition", plan.Index, "error", err)
				failedAt[plan.Partition] = time.Now()
			}
		}
	}
}

// dueCleanings returns the plans for this server. There are none before topics.Upgrade.
func (g *gateway) dueCleanings() []topics.Plan {
	if _, replicated := g.Queue.(replica); !replicated && !g.mayCompact.Swap(false) {
		return nil // the question would be a command, and a test's broker should be silent when it is idle
	}
	due, _ := readAtLeader(g, topics.PlanCleanings{})
	if due.AnyCompacted {
		g.mayCompact.Store(true)
	}
	return due.Plans
}

// clean carries out a plan. If it is interrupted, the next plan covers the rest.
func (g *gateway) clean(plan topics.Plan) error {
	memory := g.Budget.NewWorkAccount().Reserve()
	reserve := func(bytes int) error { return memory.Await(2 * bytes) } // the records that remain are copied
	cleaner := topics.NewCleaner(plan, records.Codecs{Reserve: reserve})
	for !cleaner.Done() {
		began := time.Now()
		fetched, ok := readAtLeader(g, cleaner.Next())
		if !ok {
			return nil
		}
		compact, err := cleaner.Take(fetched[0])
		memory.Release()
		if err != nil {
			return err
		}
		if compact != nil && !g.compact(*compact) {
			return nil
		}
		if !g.pause(time.Since(began)) { // leaves at least half of the time to the clients
			return nil
		}
	}
	return nil
}

// compact reports whether a step of a cleaning is known to be done.
func (g *gateway) compact(step topics.Compact) bool {
	response, err := front.Ask(g, mq.Topics{Command: topics.Encode(step)})
	if err != nil {
		return false
	}
	result, err := topics.Result(step, response)
	return err == nil && result.Done
}

// readAtLeader answers a query if this server leads, or is the only one.
func readAtLeader[R any](g *gateway, query topics.Command[R]) (result R, ok bool) {
	command := mq.Topics{Command: topics.Encode(query)}
	var response []byte
	var err error
	if r, replicated := g.Queue.(replica); replicated {
		response, err = command.Result(r.ReadAtLeader(command))
	} else {
		response, err = front.Ask(g, command)
	}
	if err != nil {
		return result, false
	}
	result, err = topics.Result(query, response)
	return result, err == nil
}

// pause waits, and reports whether the gateway still runs.
func (g *gateway) pause(d time.Duration) bool {
	select {
	case <-g.Stopped:
		return false
	case <-time.After(d):
		return true
	}
}

package kafka

import (
	"time"

	"quorumlab/internal/queue/topics"
	"quorumlab/internal/server/records"
	"quorumlab/mq"
	"quorumlab/mq/front"
)

const (
	// cleanerInterval is how often the log cleaner looks for partitions to compact.
	cleanerInterval = 500 * time.Millisecond
	// uncleanableBackoff is how long the log cleaner skips a partition that contains a corrupt
	// batch.
	uncleanableBackoff = time.Hour
)

// compactTopics runs the log cleaner until the gateway stops. It compacts topics only while this
// server is the leader.
func (g *gateway) compactTopics() {
	failedAt := map[topics.Partition]time.Time{}
	for g.pause(cleanerInterval) {
		for _, plan := range g.dueCleanings() {
			if time.Since(failedAt[plan.Partition]) < uncleanableBackoff {
				continue
			}
			if err := g.clean(plan); err != nil {
				g.Log.Error("Kafka: cannot compact a partition", "topic", plan.Topic, "partition", plan.Index, "error", err)
				failedAt[plan.Partition] = time.Now()
			}
		}
	}
}

// dueCleanings returns the compaction plans that this server should run now. There are none until
// topics.Upgrade has been applied.
func (g *gateway) dueCleanings() []topics.Plan {
	if _, replicated := g.Queue.(replica); !replicated && !g.mayCompact.Swap(false) {
		// skip the query if no topic can be compacted, because an idle in-memory test broker should
		// issue no commands
		return nil
	}
	due, _ := readAtLeader(g, topics.PlanCleanings{})
	if due.AnyCompacted {
		g.mayCompact.Store(true)
	}
	return due.Plans
}

// clean executes a compaction plan. If it is interrupted, a later plan finishes the work.
func (g *gateway) clean(plan topics.Plan) error {
	memory := g.Budget.NewWorkAccount().Reserve()
	reserve := func(bytes int) error { return memory.Await(2 * bytes) } // double, because the retained records are copied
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
		if !g.pause(time.Since(began)) { // limits the cleaner to half of the time, leaving the rest for clients
			return nil
		}
	}
	return nil
}

// compact submits one compaction step and reports whether it is known to have succeeded.
func (g *gateway) compact(step topics.Compact) bool {
	response, err := front.Ask(g, mq.Topics{Command: topics.Encode(step)})
	if err != nil {
		return false
	}
	result, err := topics.Result(step, response)
	return err == nil && result.Done
}

// readAtLeader executes a read-only query. It succeeds only if this server is the leader or the
// queue is not replicated.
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

// pause sleeps for d. It returns false early if the gateway stops.
func (g *gateway) pause(d time.Duration) bool {
	select {
	case <-g.Stopped:
		return false
	case <-time.After(d):
		return true
	}
}

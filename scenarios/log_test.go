package scenarios_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/mq"
	"quorumlab/sim"
)

// One member of a consumer group crashes, and the other is paused. The partitions are assigned
// again each time, and no record is lost.
func TestLogGroups(t *testing.T) {
	run(t, messaging(lab.Scenario{
		Name:     "log-groups",
		Servers:  3,
		World:    dataCentre,
		Duration: 4 * time.Second,
		Faults: func(r *rand.Rand, _ int) sim.Schedule {
			first, second := soonAfter(r, 800*ms), soonAfter(r, 2*time.Second)
			return sim.Schedule{
				sim.Crash{Span: sim.Between(first, first+800*ms), Target: "C4"},
				sim.Pause{Span: sim.Between(second, second+900*ms), Target: "C5"},
			}
		},
	},
		[]mq.Command{mq.DeclareLog{Log: "events", Options: mq.LogOptions{Partitions: 3}}},
		appender(1, 0, 40),
		appender(2, 1, 40),
		appender(3, 2, 40),
		client{lab.Follower{Log: "events", Max: 8, Group: "group", SessionTimeout: 600 * ms}, lab.Load{Sessions: 1, Think: 5 * ms}},
		client{lab.Follower{Log: "events", Max: 8, Group: "group", SessionTimeout: 600 * ms}, lab.Load{Sessions: 1, Think: 5 * ms}},
		client{lab.Follower{Log: "events", Max: 8}, lab.Load{Sessions: 1}}, // in no group
	), func(t *testing.T, r *lab.Result) {
		assert.GreaterOrEqual(t, r.Messages.Delivered, 100)
		assert.Zero(t, r.Messages.Lost)
	})
}

// Members commit their offsets before they process the records. If they crash in between, these
// records are never processed.
func TestLogCommitFirst(t *testing.T) {
	run(t, messaging(lab.Scenario{
		Name:     "log-commit-first",
		Servers:  3,
		World:    dataCentre,
		Duration: 3 * time.Second,
		Faults: func(r *rand.Rand, _ int) (faults sim.Schedule) {
			for i := range time.Duration(4) {
				start := soonAfter(r, 500*ms+i*600*ms)
				faults = append(faults, sim.Crash{Span: sim.Between(start, start+200*ms), Target: oneOf(r, "C3", "C4")})
			}
			return faults
		},
	},
		[]mq.Command{mq.DeclareLog{Log: "events", Options: mq.LogOptions{Partitions: 2}}},
		appender(1, 0, 80),
		appender(2, 1, 80),
		client{lab.Follower{Log: "events", Max: 8, Group: "group", SessionTimeout: 400 * ms, CommitFirst: true}, lab.Load{Sessions: 1, Think: 20 * ms}},
		client{lab.Follower{Log: "events", Max: 8, Group: "group", SessionTimeout: 400 * ms, CommitFirst: true}, lab.Load{Sessions: 1, Think: 20 * ms}},
		client{lab.Follower{Log: "events", Max: 8}, lab.Load{Sessions: 1}}, // in no group
	), func(t *testing.T, r *lab.Result) {
		assert.Positive(t, r.Messages.Lost)
		assert.Zero(t, r.Messages.Duplicated)
	})
}

// Unlike a queue, a log keeps its records for every reader.
func TestLogKeepsRecords(t *testing.T) {
	script(t, broker, func(t *testing.T, s *lab.Script) {
		_, err := lab.Ask(s, mq.DeclareLog{Log: "events", Options: mq.LogOptions{Partitions: 1}})
		require.NoError(t, err)
		_, err = lab.Ask(s, mq.Append{Log: "events", Records: []mq.Record{{Body: []byte("a")}}})
		require.NoError(t, err)
		for range 2 {
			fetched, err := lab.Ask(s, mq.Fetch{Log: "events", Max: 10})
			require.NoError(t, err)
			assert.Len(t, fetched.Records, 1)
		}
	})
}

// When a member joins, the partitions are assigned again, and the old generation ends.
func TestLogRebalances(t *testing.T) {
	script(t, broker, func(t *testing.T, s *lab.Script) {
		_, err := lab.Ask(s, mq.DeclareLog{Log: "events", Options: mq.LogOptions{Partitions: 2}})
		require.NoError(t, err)
		alone, err := lab.Ask(s, mq.Join{Log: "events", Group: "g", Member: 1})
		require.NoError(t, err)
		assert.Len(t, alone.Partitions, 2)
		shared, err := lab.Ask(s, mq.Join{Log: "events", Group: "g", Member: 2})
		require.NoError(t, err)
		assert.Len(t, shared.Partitions, 1)
		assert.Error(t, lab.Tell(s, mq.Heartbeat{Log: "events", Group: "g", Member: 1, Generation: alone.Generation}))
	})
}

// appender returns a client that appends to a partition of the log "events".
func appender(name mq.ProducerID, partition uint32, perSecond float64) client {
	config := mq.ProducerConfig{Producer: name, Log: "events", Partition: partition, Batch: 4}
	return client{lab.Publisher{ProducerConfig: config}, lab.Load{Rate: perSecond}}
}

package clients

import (
	"context"
	"fmt"
	"log"
	"sync"
	"testing"

	"github.com/IBM/sarama"
	"github.com/lovoo/goka"
	"github.com/lovoo/goka/codec"
	"github.com/lovoo/goka/storage"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A goka processor counts words in a table, which is backed by a compacted topic. After all
// servers have been killed and restarted, a view rebuilds the table from the compacted log.
func TestGokaTable(t *testing.T) {
	c := newCluster(t)
	config := goka.DefaultConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	goka.ReplaceGlobalConfig(config)
	_, err := c.admin.CreateTopic(t.Context(), 1, 3, nil, "words")
	require.NoError(t, err)
	stopCounter := startCounter(t, c)

	soon := []kadm.AlterConfig{{Name: "segment.ms", Value: new("1")}, {Name: "min.cleanable.dirty.ratio", Value: new("0")}}
	altered, err := c.admin.AlterTopicConfigs(t.Context(), soon, "counts-table")
	require.NoError(t, err)
	require.NoError(t, altered[0].Err)

	const rounds = 100
	for range rounds {
		require.NoError(t, sendAll(c.client, "words", []string{"a", "b", "a"}))
	}
	eventually(t, "the table is compacted", func() error {
		// As in Kafka, the active segment is never compacted, and it rolls only when a record arrives.
		require.NoError(t, sendAll(c.client, "words", []string{"later"}))
		if stored, end := countRecords(t, c, "counts-table"); end < 3*rounds || stored > rounds {
			return fmt.Errorf("%d of %d records remain", stored, end)
		}
		return nil
	})

	stopCounter()
	for i := range c.processes {
		c.kill(i)
	}
	for i := range c.processes {
		c.start(i)
	}
	c.leader() // waits for the cluster to recover
	view, err := goka.NewView(c.addresses, goka.GroupTable("counts"), new(codec.Int64),
		goka.WithViewStorageBuilder(storage.MemoryBuilder()), goka.WithViewAutoReconnect())
	require.NoError(t, err)
	runUntilEnd(t, view.Run)
	<-view.WaitRunning()
	for word, want := range map[string]int64{"a": 2 * rounds, "b": rounds} {
		got, err := view.Get(word)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}

func startCounter(t *testing.T, c *cluster) (stop func()) {
	count := func(ctx goka.Context, _ any) {
		before, _ := ctx.Value().(int64)
		ctx.SetValue(before + 1)
	}
	group := goka.DefineGroup("counts", goka.Input("words", new(codec.String), count), goka.Persist(new(codec.Int64)))
	processor, err := goka.NewProcessor(c.addresses, group,
		goka.WithStorageBuilder(storage.MemoryBuilder()), goka.WithLogger(log.New(t.Output(), "", 0)))
	require.NoError(t, err)
	stop = runUntilEnd(t, processor.Run)
	processor.WaitForReady()
	return stop
}

// runUntilEnd runs a goka processor or view until stop is called or the test ends.
func runUntilEnd(t *testing.T, run func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		require.NoError(t, <-ended)
	})
	t.Cleanup(stop)
	return stop
}

// countRecords returns the record count and the end offset of a single-partition topic.
func countRecords(t *testing.T, c *cluster, topic string) (stored, end int64) {
	ends, err := c.admin.ListEndOffsets(t.Context(), topic)
	require.NoError(t, err)
	end = ends[topic][0].Offset
	reader := connect(t, c.addresses, kgo.ConsumeTopics(topic))
	defer reader.Close()
	for next := int64(0); next < end; {
		for r := range reader.PollFetches(t.Context()).RecordsAll() {
			next = r.Offset + 1
			stored++
		}
	}
	return stored, end
}

package clients

import (
	"fmt"
	"os/exec"
	"testing"

	"github.com/IBM/sarama"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Up to release 1.45, sarama does not negotiate request versions with the broker, but derives
// them from its Version setting. CI runs this test with -modfile old.mod, which pins that release.
func TestEachVersionOfSarama(t *testing.T) {
	addresses := newCluster(t).addresses
	for _, version := range sarama.SupportedVersions {
		if version.IsAtLeast(sarama.V0_11_0_0) {
			t.Run(version.String(), func(t *testing.T) { useSarama(t, addresses, version) })
		}
	}
}

// useSarama creates a topic, writes a record, reads it in a group, and deletes the topic.
func useSarama(t *testing.T, addresses []string, version sarama.KafkaVersion) {
	name := fmt.Sprint("version-", version)
	config := saramaConfig()
	config.Version = version
	config.Consumer.MaxWaitTime = pollTimeout / 10
	c, err := sarama.NewClient(addresses, config)
	require.NoError(t, err)
	defer c.Close()

	admin, err := sarama.NewClusterAdminFromClient(c)
	require.NoError(t, err)
	require.NoError(t, admin.CreateTopic(name, &sarama.TopicDetail{NumPartitions: 1, ReplicationFactor: 3}, false))
	listed, err := admin.ListTopics()
	require.NoError(t, err)
	assert.Contains(t, listed, name)

	producer, err := sarama.NewSyncProducerFromClient(c)
	require.NoError(t, err)
	defer producer.Close()
	require.NoError(t, producer.SendMessages(saramaMessages(name, []string{"one"})))

	group, err := sarama.NewConsumerGroupFromClient(name, c)
	require.NoError(t, err)
	reader := new(firstRecord)
	require.NoError(t, group.Consume(t.Context(), []string{name}, reader))
	require.NoError(t, group.Close())
	assert.Equal(t, "one", reader.value)

	offsets, err := admin.ListConsumerGroupOffsets(name, map[string][]int32{name: {0}})
	require.NoError(t, err)
	assert.EqualValues(t, 1, offsets.GetBlock(name, 0).Offset)
	assert.NoError(t, admin.DeleteTopic(name))
}

// firstRecord is a consumer group handler that commits one record and then ends its session.
type firstRecord struct{ value string }

func (*firstRecord) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (*firstRecord) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (r *firstRecord) ConsumeClaim(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	if m, ok := <-claim.Messages(); ok {
		r.value = string(m.Value)
		s.MarkMessage(m, "")
		s.Commit()
	}
	return nil
}

// These clients require topic IDs or the list of authorized operations. Each script prints the
// value that it reads back.
func TestPythonAndNodeAdminClients(t *testing.T) {
	address := newCluster(t).addresses[0]
	for _, c := range []struct{ interpreter, option, probe, script string }{
		{*newPython, "-c", "import kafka", "testdata/kafka_python.py"},
		{"node", "-e", "require('@platformatic/kafka')", "testdata/platformatic.cjs"},
	} {
		t.Run(c.script, func(t *testing.T) {
			need(t, c.interpreter, c.option, c.probe)
			script := exec.CommandContext(t.Context(), c.interpreter, c.script, address)
			script.Stderr = t.Output()
			out, err := script.Output()
			require.NoError(t, err)
			assert.Equal(t, "hello\n", string(out))
		})
	}
}

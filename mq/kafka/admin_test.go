package kafka_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestTopicIDs(t *testing.T) {
	address := start(t)
	c := connect(t, address)
	raw := dial(t, address)
	byID := func(id [16]byte) kmsg.MetadataResponseTopic {
		q := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{TopicID: id}}}
		return raw.roundTrip(q).(*kmsg.MetadataResponse).Topics[0]
	}
	deleteByID := func(id [16]byte) int16 {
		q := &kmsg.DeleteTopicsRequest{Version: 6, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: id}}}
		return raw.roundTrip(q).(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode
	}

	first := createTopic(t, c, "t", 1).TopicID
	require.NotZero(t, first)
	assert.Equal(t, new("t"), byID(first).Topic)
	assert.Zero(t, deleteByID(first))

	assert.NotEqual(t, first, createTopic(t, c, "t", 1).TopicID)
	assert.Equal(t, kerr.UnknownTopicID.Code, byID(first).ErrorCode)
	assert.Equal(t, kerr.UnknownTopicID.Code, deleteByID(first))
}

// The expected bit masks are the ones that Kafka returns when it has no authorizer.
func TestAuthorizedOperations(t *testing.T) {
	address := start(t)
	createTopic(t, connect(t, address), "t", 1)
	q := &kmsg.MetadataRequest{Version: 8, IncludeClusterAuthorizedOperations: true, IncludeTopicAuthorizedOperations: true}
	a := dial(t, address).roundTrip(q).(*kmsg.MetadataResponse)
	assert.Equal(t, []int32{8096, 3576}, []int32{a.AuthorizedOperations, a.Topics[0].AuthorizedOperations})
}

func TestDescribeBrokerConfigsAndLogDirs(t *testing.T) {
	address := start(t)
	c := connect(t, address)
	r := kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1", ConfigNames: []string{"message.max.bytes"}}
	settings := send(t, c, &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{r}}).Resources[0].Configs
	require.Len(t, settings, 1)
	assert.Equal(t, "1048588", *settings[0].Value)

	createTopic(t, c, "t", 1)
	dial(t, address).produce(oneRecord())
	dirs := send(t, c, new(kmsg.DescribeLogDirsRequest)).Dirs
	assert.EqualValues(t, len(oneRecord()), dirs[0].Topics[0].Partitions[0].Size)
}

func TestInvalidTopicsAndEpochsAreRejected(t *testing.T) {
	address := start(t)
	c := connect(t, address)
	require.Zero(t, createTopic(t, c, "a.b", 1, "preallocate", " False ", "segment.index.bytes", "1024").ErrorCode)
	assert.Equal(t, kerr.InvalidTopicException.Code, createTopic(t, c, "a_b", 1).ErrorCode)

	assign := func(partition int32, replicas ...int32) error {
		topic := kmsg.CreateTopicsRequestTopic{Topic: "t", NumPartitions: -1, ReplicationFactor: -1}
		topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Partition: partition, Replicas: replicas}}
		return kerr.ErrorForCode(send(t, c, &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{topic}}).Topics[0].ErrorCode)
	}
	for _, err := range []error{assign(0), assign(0, 7), assign(0, 1, 1), assign(1, 1)} {
		assert.Equal(t, kerr.InvalidReplicaAssignment, err)
	}
	require.NoError(t, assign(0, 1))

	topic := kmsg.FetchRequestTopic{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{{CurrentLeaderEpoch: 1}}}
	a := dial(t, address).roundTrip(&kmsg.FetchRequest{Version: 11, Topics: []kmsg.FetchRequestTopic{topic}}).(*kmsg.FetchResponse)
	assert.Equal(t, kerr.UnknownLeaderEpoch.Code, a.Topics[0].Partitions[0].ErrorCode)
}

func TestDeleteOffsets(t *testing.T) {
	address := start(t)
	c := connect(t, address)
	produce(t, c, "one")
	deleteOffset := func() (int16, []kmsg.OffsetDeleteResponseTopic) {
		topic := kmsg.OffsetDeleteRequestTopic{Topic: "t", Partitions: make([]kmsg.OffsetDeleteRequestTopicPartition, 1)}
		a := dial(t, address).roundTrip(&kmsg.OffsetDeleteRequest{Group: "g", Topics: []kmsg.OffsetDeleteRequestTopic{topic}}).(*kmsg.OffsetDeleteResponse)
		return a.ErrorCode, a.Topics
	}
	code, _ := deleteOffset()
	assert.Equal(t, kerr.GroupIDNotFound.Code, code)

	member := connect(t, address, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"))
	require.NoError(t, member.CommitRecords(testContext(t), poll(t, member, 1)...))
	_, each := deleteOffset()
	assert.Equal(t, kerr.GroupSubscribedToTopic.Code, each[0].Partitions[0].ErrorCode)

	member.Close()
	_, each = deleteOffset()
	assert.Zero(t, each[0].Partitions[0].ErrorCode)
	again := connect(t, address, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"))
	assert.Equal(t, []string{"one"}, values(poll(t, again, 1)))
}

func TestAdminRequestsDescribeOpenTransaction(t *testing.T) {
	address := start(t)
	c := connect(t, address)
	produce(t, c, "before")
	writer := connect(t, address, kgo.TransactionalID("x"))
	require.NoError(t, writer.BeginTransaction())
	produce(t, writer, "open")

	list := func(state string) []kmsg.ListTransactionsResponseTransactionState {
		return send(t, c, &kmsg.ListTransactionsRequest{StateFilters: []string{state}, DurationFilterMillis: -1}).TransactionStates
	}
	assert.Empty(t, list("CompleteCommit"))
	require.Len(t, list("Ongoing"), 1)

	raw := dial(t, address)
	described := raw.roundTrip(&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"x", "y"}}).(*kmsg.DescribeTransactionsResponse).TransactionStates
	assert.Equal(t, "t", described[0].Topics[0].Topic)
	assert.Equal(t, kerr.TransactionalIDNotFound.Code, described[1].ErrorCode)

	q := &kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{{Topic: "t", Partitions: []int32{0}}}}
	openSince := map[int64]int64{}
	for _, p := range raw.roundTrip(q).(*kmsg.DescribeProducersResponse).Topics[0].Partitions[0].ActiveProducers {
		openSince[p.ProducerID] = p.CurrentTxnStartOffset
	}
	assert.Len(t, openSince, 2)
	assert.EqualValues(t, 1, openSince[described[0].ProducerID])
}

func TestAutomaticTopicCreation(t *testing.T) {
	raw := dial(t, start(t))
	for i, step := range []struct {
		topic      string
		create     bool
		err        error
		partitions int
	}{
		{"t", false, kerr.UnknownTopicOrPartition, 0},
		{"t", false, kerr.UnknownTopicOrPartition, 0},
		{"t", true, kerr.UnknownTopicOrPartition, 0},
		{"t", false, nil, 1},
		{"a b", true, kerr.InvalidTopicException, 0},
		{"__consumer_offsets", false, nil, 1},
	} {
		q := &kmsg.MetadataRequest{Version: 12, AllowAutoTopicCreation: step.create}
		q.Topics = []kmsg.MetadataRequestTopic{{Topic: &step.topic}}
		a := raw.roundTrip(q).(*kmsg.MetadataResponse).Topics[0]
		assert.Equal(t, step.err, kerr.ErrorForCode(a.ErrorCode), "step %d", i)
		assert.Len(t, a.Partitions, step.partitions, "step %d", i)
	}
}

func TestPartitionReassignments(t *testing.T) {
	address := start(t)
	createTopic(t, connect(t, address), "t", 2)
	raw := dial(t, address)
	for name, c := range map[string]struct {
		topic     string
		partition int32
		replicas  []int32
		want      error
	}{
		"valid":             {"t", 1, []int32{1}, nil},
		"unknown broker":    {"t", 1, []int32{7}, kerr.InvalidReplicaAssignment},
		"no broker":         {"t", 1, []int32{}, kerr.InvalidReplicaAssignment},
		"cancelled":         {"t", 1, nil, kerr.NoReassignmentInProgress},
		"unknown partition": {"t", 2, []int32{1}, kerr.UnknownTopicOrPartition},
		"unknown topic":     {"u", 0, []int32{1}, kerr.UnknownTopicOrPartition},
	} {
		topic := kmsg.AlterPartitionAssignmentsRequestTopic{Topic: c.topic}
		topic.Partitions = []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: c.partition, Replicas: c.replicas}}
		q := &kmsg.AlterPartitionAssignmentsRequest{Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{topic}}
		a := raw.roundTrip(q).(*kmsg.AlterPartitionAssignmentsResponse)
		assert.Equal(t, c.want, kerr.ErrorForCode(a.Topics[0].Partitions[0].ErrorCode), name)
	}
}

func TestElectLeaders(t *testing.T) {
	address := start(t)
	createTopic(t, connect(t, address), "t", 2)
	q := &kmsg.ElectLeadersRequest{Version: 2, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: "t", Partitions: []int32{1, 2}}}}
	answers := dial(t, address).roundTrip(q).(*kmsg.ElectLeadersResponse).Topics[0].Partitions
	require.Len(t, answers, 2)
	assert.Equal(t, kerr.ElectionNotNeeded.Code, answers[0].ErrorCode)
	assert.Equal(t, kerr.UnknownTopicOrPartition.Code, answers[1].ErrorCode)
}

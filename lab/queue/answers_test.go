package queue_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/lab/queue"
	"quorumlab/mq"
)

// The service misses an offset commit that the reference applies. The error must identify the
// command within the batch and the field that differs.
func TestErrorForWrongResponseIdentifiesField(t *testing.T) {
	var join, commit, describe mq.Batch
	join.Add(mq.DeclareLog{Log: "l", Options: mq.LogOptions{Partitions: 2}})
	join.Add(mq.Join{Log: "l", Group: "g", Member: 1})
	commit.Add(mq.DescribeGroup{Log: "l", Group: "g"}) // the next command must not change this response
	commit.Add(mq.Commit{Log: "l", Group: "g", Member: 1, Generation: 1})
	describe.Add(mq.DescribeLog{Log: "l"})
	describe.Add(mq.DescribeGroup{Log: "l", Group: "g"})
	service, reference := mq.New(), queue.Messaging{}.Workload().Reference()
	apply := func(c mq.Command) error { return reference.Apply(mq.Encode(c), service.Apply(mq.Encode(c))) }
	require.NoError(t, apply(join))
	require.NoError(t, apply(commit))

	missed := mq.Commit{Log: "l", Group: "g", Member: 1, Generation: 1, Partition: 1}
	_ = reference.Apply(mq.Encode(missed), nil) // there is no response to check
	require.EqualError(t, apply(describe),
		`command 2 of 2 in a batch: DescribeGroup{Log "l", Group "g"} returned Partitions[1].Committed = false instead of true`)
}

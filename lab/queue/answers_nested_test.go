package queue_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/lab/queue"
	"quorumlab/mq"
	"quorumlab/mq/reference"
)

// The queue rejects a Batch inside any batch, and a Fenced command inside a fenced batch. The
// reference must predict the response to every nesting, and its effect on later commands.
func TestReferenceAgreesOnNestedBatches(t *testing.T) {
	publish := mq.Publish{Key: "q", Messages: [][]byte{[]byte("m")}}
	inBatch := func(inner mq.Command) (batch mq.Batch) {
		batch.Add(publish)
		batch.Add(inner)
		batch.Add(publish)
		return batch
	}
	commands := []mq.Command{publish}
	for range 3 {
		var nested []mq.Command
		for _, inner := range commands {
			nested = append(nested, inBatch(inner), mq.Fenced{Gateway: 1, Batch: inBatch(inner)})
		}
		commands = nested

		for _, command := range commands {
			service, checker := mq.New(), queue.Messaging{}.Workload().Reference()
			for _, c := range []mq.Command{mq.DeclareQueue{Queue: "q"}, mq.KeepAlive{Timeout: time.Minute}, command, mq.Statistics{Queue: "q"}} {
				response := service.Apply(mq.Encode(c))
				require.Zero(t, response[0], "%s must be accepted", reference.Text(c))
				require.NoError(t, checker.Apply(mq.Encode(c), response))
			}
		}
	}
}

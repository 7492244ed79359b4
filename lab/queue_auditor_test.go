package lab_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/lab/workload"
	"quorumlab/mq"
)

// queryRecorder records the queues whose statistics are requested.
type queryRecorder struct {
	workload.Reference
	queues []string
}

func (r *queryRecorder) Apply(command, response []byte) error {
	r.record(command)
	return r.Reference.Apply(command, response)
}

func (r *queryRecorder) Read(command, response []byte) error {
	r.record(command)
	return r.Reference.Read(command, response)
}

func (r *queryRecorder) record(command []byte) {
	decoded, _ := mq.Decode(command)
	if query, ok := decoded.(mq.Statistics); ok {
		r.queues = append(r.queues, query.Queue)
	}
}

// The auditor must query each queue before its dead-letter queue, so that no more dead letters can
// arrive in a queue that it has found empty.
func TestAuditorQueriesDeadLetterSourcesFirst(t *testing.T) {
	queues := lab.Queues{"a": {DeadLetters: "b"}, "b": {DeadLetters: "c"}, "c": {}, "d": {DeadLetters: "c"}}
	s := queues.Scenario(lab.Producer{Queue: "a", Rate: 5}, lab.Consumer{Queue: "a"}, lab.Consumer{Queue: "d"})
	s.Duration = time.Second
	var recorder *queryRecorder
	newReference := s.Workload.Reference
	s.Workload.Reference = func() workload.Reference {
		recorder = &queryRecorder{Reference: newReference()}
		return recorder
	}
	require.NoError(t, lab.Run(s, lab.Raft, 1).Err)
	require.GreaterOrEqual(t, len(recorder.queues), len(queues))
	assert.Equal(t, []string{"a", "b", "d", "c"}, recorder.queues[:len(queues)])
}

package mqjudge

import (
	"time"

	"quorumlab/mq"
)

// Audit is the state that the service reports for its queues, logs and consumer groups. All of the
// queries were sent at or after Begun.
type Audit struct {
	Begun  time.Duration
	Quiet  bool // all publishers had finished when the audit began
	Queues map[string]mq.QueueStatistics
	Logs   map[string]mq.LogState
	Groups map[Group]mq.GroupState
	Failed bool // at least one query returned an error
}

// Group identifies a consumer group of a log.
type Group struct{ Log, Name string }

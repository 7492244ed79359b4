package amqp

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/server/unsupported"
)

func TestQueueArgumentsAreNotListedAsUnsupported(t *testing.T) {
	for _, a := range queueArguments {
		assert.Empty(t, unsupported.QueueArgument(a.name, "1"))
	}
}

package study

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
)

func TestLoadDescriptionIgnoresClientsWithScriptedCalls(t *testing.T) {
	calls := []lab.Call{{Number: 1}}
	store := lab.Scenario{Clients: []lab.Load{{Rate: 1}, {Rate: 7, Calls: calls}, {Sessions: 3, Calls: calls}}}
	assert.Equal(t, "1 request per second", describeLoad(store))

	queue := lab.Queues{"q": {}}.Scenario(lab.Producer{Queue: "q", Rate: 2}, lab.Consumer{Queue: "q"})
	assert.Equal(t, "2 messages per second", describeLoad(queue))
	queue.Clients[0].Calls = calls
	assert.Empty(t, describeLoad(queue))
}

package setup

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
)

func TestLoadDescriptionIgnoresClientsWithScriptedCalls(t *testing.T) {
	calls := []lab.Call{{Number: 1}}
	store := lab.Scenario{Clients: []lab.Load{{Rate: 1}, {Rate: 7, Calls: calls}, {Sessions: 3, Calls: calls}}}
	assert.Equal(t, "1 request per second", Load(store))

	queue := lab.Queues{"q": {}}.Scenario(lab.Producer{Queue: "q", Rate: 2}, lab.Consumer{Queue: "q"})
	assert.Equal(t, "2 messages per second", Load(queue))
	queue.Clients[0].Calls = calls
	assert.Empty(t, Load(queue))
}

func TestConsumersAreCountedPerQueue(t *testing.T) {
	orders, failed := lab.Consumer{Queue: "orders"}, lab.Consumer{Queue: "failed"}
	producer := lab.Producer{Queue: "orders", Rate: 10}
	queues := lab.Queues{"orders": {DeadLetters: "failed"}, "failed": {}}
	assert.Equal(t, "1 consumer each for “orders” and “failed”", describeConsumers(queues.Scenario(producer, orders, failed)))
	assert.Equal(t, "2 consumers of “orders”, 1 consumer of “failed”", describeConsumers(queues.Scenario(producer, orders, orders, failed)))
	assert.Equal(t, "2 consumers", describeConsumers(lab.Queues{"orders": {}}.Scenario(producer, orders, orders)))
}

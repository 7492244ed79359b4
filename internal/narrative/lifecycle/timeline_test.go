package lifecycle

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/narrative/causal"
	"quorumlab/mq"
	"quorumlab/node"
)

func journey(from node.ID, received causal.Index) *causal.Journey {
	return &causal.Journey{Message: &causal.Message{From: from}, Received: received}
}

func TestDeliveryIsAttributedToServerWhoseResponseArrived(t *testing.T) {
	x := &Exchange{Client: causal.ClientID(1)}
	x.addResponse(journey(1, causal.None), nil)
	x.addResponse(journey(2, 5), nil)
	var line timeline
	line.addDelivery(&Stage{Exchange: x, Kind: Delivering, Body: "a"})
	assert.Contains(t, line.Events[0].Text, `S2 delivers "a" to C1`)
}

func TestLeaseExtensionEventKeyDependsOnOutcome(t *testing.T) {
	client := causal.ClientID(1)
	unanswered := Exchange{Client: client, Command: mq.Extend{}, Requests: []*causal.Journey{journey(client, 1)}}
	accepted := unanswered
	accepted.addResponse(journey(1, 2), nil)
	var line timeline
	for _, x := range []*Exchange{&unanswered, &accepted, &accepted} {
		line.addSettlement(&Stage{Exchange: x, Kind: Extending, Body: "a"})
	}
	assert.NotEqual(t, line.Events[0].Key, line.Events[1].Key)
	assert.Equal(t, line.Events[1].Key, line.Events[2].Key)
}

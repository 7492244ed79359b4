package mqtt_test

import (
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/mq/broker"
)

func filters(prefix string, count int) *paho.Subscribe {
	s := new(paho.Subscribe)
	for i := range count {
		s.Subscriptions = append(s.Subscriptions, paho.SubscribeOptions{Topic: prefix + strconv.Itoa(i), QoS: 1})
	}
	return s
}

// The server rejects a request that exceeds a limit, and continues to serve other clients.
func TestLimits(t *testing.T) {
	address, forever := start(t, broker.NewMemory()), uint32(math.MaxUint32)
	other, _, got := connect5(t, address, &paho.Connect{ClientID: strings.Repeat("x", math.MaxUint16), Properties: &paho.ConnectProperties{SessionExpiryInterval: &forever}})
	levels := strings.Repeat("/", 240)
	_, err := other.Subscribe(t.Context(), filters(levels, 1))
	require.NoError(t, err)
	properties := new(paho.PublishProperties)
	for range 5 {
		properties.User.Add("long", strings.Repeat("x", math.MaxUint16))
	}
	for name, request := range map[string]any{
		"levels of a topic":  &paho.Publish{QoS: 1, Topic: levels + "/0"},
		"levels of a filter": filters(levels+"/", 1),
		"payload":            &paho.Publish{QoS: 1, Topic: "t", Payload: make([]byte, 16<<20+1)},
		"properties":         &paho.Publish{QoS: 1, Topic: "t", Properties: properties},
		"filters":            filters(strings.Repeat("x", 200), 6000),
	} {
		c, _, _ := connect5(t, address, &paho.Connect{ClientID: name, CleanStart: true})
		if p, ok := request.(*paho.Publish); ok {
			_, err = c.Publish(t.Context(), p)
		} else {
			_, err = c.Subscribe(t.Context(), request.(*paho.Subscribe))
		}
		assert.Error(t, err, name)
		_, err = other.Publish(t.Context(), &paho.Publish{QoS: 1, Topic: levels + "0", Payload: []byte(name), Properties: &paho.PublishProperties{MessageExpiry: &forever}})
		require.NoError(t, err)
		assert.Equal(t, name, string(next5(t, got).Payload))
	}
}

func TestSubscriptionLimit(t *testing.T) {
	testflags.OnlySlow(t)
	c, _, _ := connect5(t, start(t, broker.NewMemory()), &paho.Connect{ClientID: "many", CleanStart: true})
	for part := range 100 {
		_, err := c.Subscribe(t.Context(), filters(strconv.Itoa(part)+"/", 1000))
		require.NoError(t, err)
	}
	answer, _ := c.Subscribe(t.Context(), &paho.Subscribe{Subscriptions: []paho.SubscribeOptions{{Topic: "new"}, {Topic: "0/0"}}})
	assert.Equal(t, []byte{packets.SubackQuotaexceeded, 0}, answer.Reasons)
}

package insync

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/sim"
)

func TestClientWithoutBrokersNamesField(t *testing.T) {
	w := sim.New(sim.Config{})
	w.AddClient(func(env node.Env) node.Handler {
		return NewConsumer(env, ConsumerConfig{}, ConsumerEvents{Asked: func() {}})
	})
	require.ErrorContains(t, w.Run(time.Second), "ClientConfig.Brokers is empty")
}

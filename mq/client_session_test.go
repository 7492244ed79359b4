package mq_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
)

// sendingEnv records the last request that a session sent.
type sendingEnv struct {
	node.Env
	sent rsm.Request
}

func (e *sendingEnv) Rand() *rand.Rand                   { return rand.New(rand.NewPCG(1, 2)) }
func (e *sendingEnv) Now() time.Duration                 { return 0 }
func (e *sendingEnv) Send(_ node.ID, m node.Message)     { e.sent = m.(rsm.Request) }
func (e *sendingEnv) SetTimer(node.Timer, time.Duration) {}
func (e *sendingEnv) StopTimer(node.Timer)               {}

// A reply with an unknown status is not a rejection, because the command may have been applied.
func TestSessionRetriesAfterUnknownStatus(t *testing.T) {
	env := &sendingEnv{}
	s := mq.NewSession(env, mq.ClientConfig{Servers: []node.ID{1}}, 0)
	s.Ask(mq.DeclareQueue{Queue: "queue"})
	first := env.sent
	env.sent = rsm.Request{}
	_, answered := s.Receive(1, rsm.Reply{Client: first.Client, Sequence: first.Sequence, Status: 99})
	require.False(t, answered)
	require.True(t, s.Busy())
	s.Timeout() // the back-off expires
	require.Equal(t, first, env.sent, "the session must resend the same request, so that the service can deduplicate it")
}

func TestClientWithoutServersNamesField(t *testing.T) {
	env := &sendingEnv{}
	producer := func(config mq.ProducerConfig) func() {
		return func() {
			p := mq.NewProducer(env, config, mq.ProducerEvents{})
			p.Start()
			p.Publish([]byte("one coffee"))
		}
	}
	for name, use := range map[string]func(){
		"Session":           func() { mq.NewSession(env, mq.ClientConfig{}, 0).Ask(mq.DeclareQueue{Queue: "orders"}) },
		"Producer":          producer(mq.ProducerConfig{Key: "orders"}),
		"numbered Producer": producer(mq.ProducerConfig{Key: "orders", Producer: 1}),
		"Consumer":          func() { mq.NewConsumer(env, mq.ConsumerConfig{Queue: "orders"}, mq.ConsumerEvents{}).Start() },
	} {
		require.PanicsWithValue(t, "mq: ClientConfig.Servers is empty; set it to the IDs of the cluster's servers", use, name)
	}
}

package broker_test

import (
	"io"
	"net"
	"testing"
	"time"

	amqp091 "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"quorumlab/host"
	"quorumlab/mq"
	"quorumlab/mq/amqp"
	"quorumlab/mq/broker"
	"quorumlab/mq/mqtt"
)

// block raises a memory alarm on server 2, and waits until server 1 reports it.
func (c *cluster) block() {
	c.servers[2].SetPressure(broker.Pressure{High: true, Block: "low on memory"})
	require.Eventually(c.t, func() bool {
		reason, _ := c.servers[1].Blocked()
		return reason == "low on memory"
	}, time.Minute, time.Millisecond)
}

func TestAlarmBlocksAMQPPublishersButNotConsumers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, "raft", false)
	c.do(1, mq.DeclareQueue{Queue: "q"})
	c.do(1, mq.Publish{Key: "q", Messages: [][]byte{[]byte("old")}})
	l, err := host.Listen("")
	require.NoError(t, err)
	server := &amqp.Server{Queue: c.servers[1]}
	go server.Serve(l)
	defer server.Close()
	open := func() (*amqp091.Connection, *amqp091.Channel) {
		connection, err := amqp091.Dial("amqp://guest:guest@" + l.Addr().String())
		require.NoError(t, err)
		channel, err := connection.Channel()
		require.NoError(t, err)
		return connection, channel
	}
	connection, publisher := open()
	notices := connection.NotifyBlocked(make(chan amqp091.Blocking, 10))
	require.NoError(t, publisher.Confirm(false))
	c.block()
	confirmation, err := publisher.PublishWithDeferredConfirm("", "q", false, false, amqp091.Publishing{Body: []byte("new")})
	require.NoError(t, err)
	require.Equal(t, amqp091.Blocking{Active: true, Reason: "low on memory"}, <-notices)

	_, consumer := open()
	get := func() string {
		m, _, err := consumer.Get("q", true)
		require.NoError(t, err)
		return string(m.Body)
	}
	require.Equal(t, "old", get())
	require.Empty(t, get())
	c.servers[2].SetPressure(broker.Pressure{})
	require.False(t, (<-notices).Active)
	require.True(t, confirmation.Wait())
	require.Equal(t, "new", get())
}

func TestAlarmWithholdsMQTTAcknowledgements(t *testing.T) {
	t.Parallel()
	c := newCluster(t, "paxos", true)
	l, err := host.Listen("")
	require.NoError(t, err)
	server := &mqtt.Server{Queue: c.servers[1]}
	go server.Serve(l)
	defer server.Shutdown(t.Context())
	client, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	defer client.Close()
	require.NoError(t, client.SetDeadline(time.Now().Add(time.Minute)))
	exchange := func(send, want string) {
		_, err := io.WriteString(client, send)
		require.NoError(t, err)
		got := make([]byte, len(want))
		_, err = io.ReadFull(client, got)
		require.NoError(t, err)
		require.Equal(t, want, string(got))
	}
	const ping, pong = "\xc0\x00", "\xd0\x00"
	exchange("\x10\x0d\x00\x04MQTT\x04\x02\x00\x00\x00\x01c", "\x20\x02\x00\x00")
	c.block()
	exchange("\x32\x06\x00\x01t\x00\x01x"+"\x32\x06\x00\x01t\x00\x02y"+ping, pong)
	c.do(1, mq.DescribeProducer{}) // any forwarded publishes would have completed by now
	exchange(ping, pong)
	c.servers[2].SetPressure(broker.Pressure{})
	exchange("", "\x40\x02\x00\x01"+"\x40\x02\x00\x02")
}

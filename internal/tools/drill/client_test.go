package drill

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/eclipse/paho.mqtt.golang/packets"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/tools/drill/client"
	"quorumlab/mq/amqp"
	"quorumlab/mq/broker"
)

func endpointAt(listener net.Listener) client.Endpoint {
	dial := func(address string) (net.Conn, error) { return net.Dial("tcp", address) }
	return client.Endpoint{Address: listener.Addr().String(), Queue: "q", Name: "consumer", Dial: dial}
}

// acceptSubscriber replies to the client's CONNECT and SUBSCRIBE packets.
func acceptSubscriber(c net.Conn) {
	must(packets.ReadPacket(c))
	must(0, packets.NewControlPacket(packets.Connack).Write(c))
	id := must(packets.ReadPacket(c)).Details().MessageID
	header := packets.FixedHeader{MessageType: packets.Suback}
	must(0, (&packets.SubackPacket{FixedHeader: header, MessageID: id, ReturnCodes: []byte{1}}).Write(c))
}

func sendNumber(c net.Conn, number uint16) {
	header := packets.FixedHeader{MessageType: packets.Publish, Qos: 1}
	must(0, (&packets.PublishPacket{FixedHeader: header, TopicName: "q", MessageID: number, Payload: fmt.Append(nil, number)}).Write(c))
}

// The broker sends another message after the consumer has started to close.
func TestMQTTConsumerAcknowledgesMessagesWhileClosing(t *testing.T) {
	testflags.OnlySlow(t)
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var consumer sync.WaitGroup
	var bodies []string
	consumer.Go(func() {
		_ = client.Protocols["mqtt"].Consume(ctx, endpointAt(listener), func(body string, _ int64) bool {
			bodies = append(bodies, body)
			stop()
			return true
		})
	})
	c := must(listener.Accept())
	defer c.Close()
	require.NoError(t, c.SetDeadline(time.Now().Add(2*time.Minute)))
	acceptSubscriber(c)
	sendNumber(c, 1)
	var unsubscribe uint16
	for acknowledged := 0; acknowledged < 2; {
		switch p := must(packets.ReadPacket(c)).(type) {
		case *packets.PubackPacket:
			acknowledged++
		case *packets.UnsubscribePacket:
			unsubscribe = p.MessageID
			sendNumber(c, 2)
		}
	}
	must(0, (&packets.UnsubackPacket{FixedHeader: packets.FixedHeader{MessageType: packets.Unsuback}, MessageID: unsubscribe}).Write(c))
	consumer.Wait()
	assert.Equal(t, []string{"1", "2"}, bodies)
}

func TestMQTTConsumerStopsWhenConnectionCloses(t *testing.T) {
	testflags.OnlySlow(t)
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	near := must(net.Dial("tcp", listener.Addr().String()))
	far := must(listener.Accept())
	defer far.Close()
	go func() {
		acceptSubscriber(far)
		sendNumber(far, 1)
	}()
	e := endpointAt(listener)
	e.Dial = func(string) (net.Conn, error) { return near, nil }
	err := client.Protocols["mqtt"].Consume(t.Context(), e, func(string, int64) bool {
		_ = near.Close()
		return false
	})
	assert.ErrorIs(t, err, io.EOF)
}

func TestAMQPConsumerRequeuesUnacknowledgedMessages(t *testing.T) {
	testflags.OnlySlow(t)
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	server := &amqp.Server{Queue: broker.NewMemory()}
	go server.Serve(listener)
	defer server.Shutdown(t.Context())
	protocol := client.Protocols["amqp"]
	publish := must(protocol.Connect(t.Context(), endpointAt(listener)))
	var waits []func() (int64, error)
	for i := range client.MaxInFlight {
		waits = append(waits, publish(fmt.Sprint(i)))
	}
	for _, wait := range waits {
		must(wait())
	}
	// Each consumer stops after its first message, but may receive a few more while closing.
	first := func(acknowledge bool) string {
		ctx, stop := context.WithTimeout(t.Context(), 2*time.Minute)
		defer stop()
		var bodies []string
		require.NoError(t, protocol.Consume(ctx, endpointAt(listener), func(body string, _ int64) bool {
			stop()
			bodies = append(bodies, body)
			return acknowledge && len(bodies) == 1
		}))
		return bodies[0]
	}
	assert.Equal(t, "0", first(false))
	assert.Equal(t, "0", first(true))
	assert.Equal(t, "1", first(true))
}

package kafka_test

import (
	"io"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/memnet"
	"quorumlab/mq/broker"
	"quorumlab/mq/kafka"
)

// hookedListener calls accepted just before it returns each connection.
type hookedListener struct {
	net.Listener
	accepted func()
}

func (l *hookedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err == nil {
		l.accepted()
	}
	return conn, err
}

// TestClientConnectsDuringShutdown checks that the server closes a connection that it accepted just
// before it stopped, and for which it therefore has no gateway.
func TestClientConnectsDuringShutdown(t *testing.T) {
	server := &kafka.Server{Queue: broker.NewMemory()}
	l := memnet.Listen(&net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 9092})
	served := make(chan error, 1)
	go func() { served <- server.Serve(&hookedListener{l, func() { _ = server.Close() }}) }()

	conn, err := l.Dial()
	require.NoError(t, err)
	defer conn.Close()
	_, err = conn.Read(make([]byte, 1))
	require.ErrorIs(t, err, io.EOF)
	require.ErrorIs(t, <-served, kafka.ErrServerClosed)
}

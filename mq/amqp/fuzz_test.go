package amqp

import (
	"bytes"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/queue/table"
	"quorumlab/mq/broker"
)

// input is a fake connection whose client sends fixed bytes. It records the server's output.
type input struct {
	bytes.Reader
	net.Conn
	output bytes.Buffer
}

func (in *input) Read(b []byte) (int, error)       { return in.Reader.Read(b) }
func (in *input) Write(b []byte) (int, error)      { return in.output.Write(b) }
func (in *input) Close() error                     { return nil }
func (in *input) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (in *input) SetReadDeadline(time.Time) error  { return nil }
func (in *input) SetWriteDeadline(time.Time) error { return nil }

// sent accumulates the frames that a client sends.
type sent struct{ bytes.Buffer }

func (s *sent) frame(kind byte, channel uint16, payload ...[]byte) {
	b := append(beginFrame(nil, kind, channel), bytes.Join(payload, nil)...)
	s.Write(endFrame(b, 0))
}

func (s *sent) method(channel uint16, id uint32, fields ...[]byte) {
	s.frame(frameMethod, channel, append([][]byte{{byte(id >> 24), byte(id >> 16), byte(id >> 8), byte(id)}}, fields...)...)
}

func short(s string) []byte { return appendShort(nil, s) }
func long(s string) []byte  { return append([]byte{0, 0, 0, byte(len(s))}, s...) }

// logIn returns the frames that open a connection and channel 1.
func logIn() *sent {
	s := new(sent)
	s.WriteString(protocolHeader)
	s.method(0, idConnectionStartOk, table.Append(nil), short("PLAIN"), long("\x00guest\x00guest"), short("en_US"))
	s.method(0, idConnectionTuneOk, []byte{0, 0, 0, 0, 0, 0, 0, 0})
	s.method(0, idConnectionOpen, short("/"), short(""), []byte{0})
	s.method(1, idChannelOpen, short(""))
	return s
}

// FuzzConnection logs in and then sends arbitrary frames. The server must neither crash nor hang.
func FuzzConnection(f *testing.F) {
	s := new(sent)
	s.method(1, idQueueDeclare, []byte{0, 0}, short("q"), []byte{0}, table.Append(nil, table.Field{Name: "x-max-length", Value: table.Int(3)}))
	s.method(1, idConfirmSelect, []byte{0})
	s.method(1, idBasicPublish, []byte{0, 0}, short(""), short("q"), []byte{1})
	s.frame(frameHeader, 1, []byte{0, basicClass, 0, 0, 0, 0, 0, 0, 0, 0, 0, 2, 0x08, 0, 5})
	s.frame(frameBody, 1, []byte("a"))
	s.frame(frameBody, 1, []byte("b"))
	s.method(1, idBasicConsume, []byte{0, 0}, short("q"), short("t"), []byte{0}, table.Append(nil))
	s.method(1, idBasicAck, []byte{0, 0, 0, 0, 0, 0, 0, 1, 1})
	s.frame(frameHeartbeat, 0)
	s.method(1, idBasicGet, []byte{0, 0}, short("q"), []byte{0})
	s.method(1, idChannelClose, []byte{0, 0}, short(""), []byte{0, 0, 0, 0})
	s.method(0, idConnectionClose, []byte{0, 0}, short(""), []byte{0, 0, 0, 0})
	f.Add(s.Bytes())
	f.Add(s.Bytes()[:40])
	f.Add([]byte{frameMethod, 0, 1, 255, 255, 255, 255})

	server := quietServer()
	f.Fuzz(func(t *testing.T, frames []byte) { responses(server, frames) })
}

type closedListener struct{ net.Listener }

func (closedListener) Accept() (net.Conn, error) { return nil, net.ErrClosed }

func quietServer() *Server {
	s := &Server{Queue: broker.NewMemory(), Log: slog.New(slog.DiscardHandler)}
	_ = s.Serve(closedListener{}) // starts the gateway
	return s
}

func serveOne(s *Server, conn net.Conn) {
	client := s.frontend.Current().Budget.Connect(conn, s.Log)
	defer client.Close()
	newConnection(s, conn, client).serve()
}

// responses returns the server's output for a client that logs in and then sends the given frames.
func responses(s *Server, frames []byte) []byte {
	conn := new(input)
	conn.Reader.Reset(append(logIn().Bytes(), frames...))
	serveOne(s, conn)
	return conn.output.Bytes()
}

// If both sides close a channel at the same time, the client's close-ok arrives after the
// server has already discarded the channel. The server must ignore it.
func TestBothSidesCloseChannel(t *testing.T) {
	s := new(sent)
	s.method(1, idChannelClose, []byte{0, 0}, short(""), []byte{0, 0, 0, 0})
	s.method(1, idChannelCloseOk)
	s.method(1, idChannelOpen, short(""))
	s.method(0, idConnectionClose, []byte{0, 0}, short(""), []byte{0, 0, 0, 0})
	want := appendMethod(appendMethod(appendMethod(nil, 1, channelCloseOk{}), 1, channelOpenOk{}), 0, connectionCloseOk{})
	require.Contains(t, string(responses(quietServer(), s.Bytes())), string(want))
}

package amqp

import (
	"bytes"
	"io"
	"net"
	"testing"
	"time"

	"quorumlab/internal/queue/table"
)

// publisher is a fake connection whose client publishes the same message repeatedly. It counts
// the bytes that the server delivers.
type publisher struct {
	input
	message   []byte
	left      int
	delivered chan bool
	missing   int // delivery bytes still expected
}

func (p *publisher) Read(b []byte) (int, error) {
	if p.Reader.Len() == 0 {
		if p.left == 0 {
			<-p.delivered
			return 0, io.EOF
		}
		n := min(p.left, 100)
		p.left -= n
		p.Reader.Reset(bytes.Repeat(p.message, n))
	}
	return p.Reader.Read(b)
}

func (p *publisher) Write(b []byte) (int, error) {
	if p.missing -= len(b); p.missing <= 0 {
		select {
		case p.delivered <- true:
		default:
		}
	}
	return len(b), nil
}

func (p *publisher) SetReadDeadline(time.Time) error { return nil }
func (p *publisher) RemoteAddr() net.Addr            { return &net.TCPAddr{} }

// BenchmarkMessage publishes and delivers a 100-byte message, with no network or replication.
func BenchmarkMessage(b *testing.B) {
	b.ReportAllocs()
	begin := logIn()
	begin.method(1, idQueueDeclare, []byte{0, 0}, short("q"), []byte{0}, table.Append(nil))
	begin.method(1, idBasicConsume, []byte{0, 0}, short("q"), short("t"), []byte{0x02}, table.Append(nil)) // no-ack
	m := new(sent)
	m.method(1, idBasicPublish, []byte{0, 0}, short(""), short("q"), []byte{0})
	m.frame(frameHeader, 1, []byte{0, basicClass, 0, 0, 0, 0, 0, 0, 0, 0, 0, 100, 0x10, 0, 2})
	m.frame(frameBody, 1, make([]byte, 100))
	c := &publisher{message: m.Bytes(), left: b.N, delivered: make(chan bool, 1), missing: b.N * 100}
	c.Reader.Reset(begin.Bytes())
	serveOne(quietServer(), c)
}

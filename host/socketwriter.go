package host

import (
	"net"
	"syscall"
)

// socketWriter writes to a connection in either blocking or non-blocking mode. In non-blocking
// mode, any bytes that can't be written immediately are buffered until writeRest is called.
type socketWriter struct {
	net.Conn
	raw      syscall.RawConn // nil if only blocking writes are possible, as with TLS
	blocking bool
	rest     []byte
}

func newSocketWriter(conn net.Conn) *socketWriter {
	w := &socketWriter{Conn: conn}
	if tcp, ok := conn.(*net.TCPConn); ok && canTryWrite {
		w.raw, _ = tcp.SyscallConn()
	}
	return w
}

// direct reports whether a non-blocking write is currently possible.
func (w *socketWriter) direct() bool { return w.raw != nil && len(w.rest) == 0 }

func (w *socketWriter) Write(b []byte) (int, error) {
	if w.blocking {
		return w.Conn.Write(b)
	}
	written := 0
	if len(w.rest) == 0 {
		// Errors are ignored here, because the subsequent blocking write of the remainder will
		// report them.
		_ = w.raw.Write(func(socket uintptr) (done bool) {
			written = tryWrite(socket, b)
			return true
		})
	}
	w.rest = append(w.rest, b[written:]...)
	return len(b), nil
}

// writeRest performs a blocking write of the bytes that non-blocking writes have buffered.
func (w *socketWriter) writeRest() error {
	if len(w.rest) == 0 {
		return nil
	}
	_, err := w.Conn.Write(w.rest)
	w.rest = nil
	return err
}

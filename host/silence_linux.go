package host

import (
	"crypto/tls"
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// limitSilence makes the kernel close a connection if sent data remains unacknowledged for the
// given time. The default is about 15 minutes. Without this limit, if a peer's machine lost power
// and rebooted, messages to it could be stuck in the old connection for up to two minutes.
func limitSilence(conn net.Conn, limit time.Duration) {
	if encrypted, ok := conn.(*tls.Conn); ok {
		conn = encrypted.NetConn()
	}
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return
	}
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			// Errors are ignored, because without this option the connection merely takes longer to
			// fail.
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(limit.Milliseconds()))
		})
	}
}

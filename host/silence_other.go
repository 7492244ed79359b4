//go:build !linux

package host

import (
	"net"
	"time"
)

// limitSilence does nothing, because other systems have no portable equivalent of TCP_USER_TIMEOUT.
func limitSilence(net.Conn, time.Duration) {}

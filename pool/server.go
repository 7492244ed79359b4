package pool

import (
	"crypto/rand"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// embedded is a NATS server that runs inside this process.
type embedded struct {
	server *server.Server
	url    string // includes the authentication token
}

// startServer starts an embedded NATS server. Clients must present the random token that is
// included in the server's URL.
func startServer(address string) (e embedded, err error) {
	host, text, err := net.SplitHostPort(address)
	port, err2 := strconv.Atoi(text)
	if err != nil || err2 != nil || host == "" {
		return e, fmt.Errorf("--listen: invalid address %q; want a host and port, such as 192.168.1.5:4222", address)
	}
	if port == 0 {
		port = server.RANDOM_PORT
	}
	token := rand.Text()
	e.server, err = server.NewServer(&server.Options{Host: host, Port: port, NoSigs: true, NoLog: true, Authorization: token})
	if err != nil {
		return e, err
	}
	e.server.Start()
	if !e.server.ReadyForConnections(10 * time.Second) {
		e.stop()
		return e, fmt.Errorf("--listen: cannot listen on %s; choose another port", address)
	}
	e.url = fmt.Sprintf("nats://%s@%s", token, e.server.Addr())
	return e, nil
}

func (e embedded) stop() {
	e.server.Shutdown()
	e.server.WaitForShutdown()
}

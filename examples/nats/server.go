// Package nats tests JetStream in an unmodified nats-server. Three servers store a replicated
// stream on disk, while clients append to the stream and read from it.
package nats

import (
	"errors"
	"fmt"
	"net/url"

	"github.com/nats-io/nats-server/v2/server"

	"quorumlab/programs"
)

// The ports that each server listens on.
const (
	clientPort = 4222
	routePort  = 6222
)

// Main runs one NATS server.
func Main(m *programs.Machine) error {
	var routes []*url.URL
	for i := range m.Servers() {
		routes = append(routes, &url.URL{Scheme: "nats-route", Host: m.Endpoint(i+1, routePort)})
	}
	s, err := server.NewServer(&server.Options{
		ServerName: m.Name(), Host: m.Address(), Port: clientPort, NoSigs: true, NoLog: true,
		JetStream: true, StoreDir: m.Folder(), JetStreamMaxMemory: 1 << 28, JetStreamMaxStore: 1 << 28,
		Cluster: server.ClusterOpts{Name: "lab", Host: m.Address(), Port: routePort}, Routes: routes,
	})
	if err != nil {
		return err
	}
	s.Start()
	s.WaitForShutdown()
	return errors.New("the server has shut down")
}

func endpoint(m *programs.Machine, server int) string {
	return fmt.Sprint("nats://", m.Endpoint(server, clientPort))
}

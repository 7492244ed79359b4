package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"syscall"
	"time"

	"quorumlab/host"
	"quorumlab/internal/server/roster"
	"quorumlab/mq/broker"
)

// Port is an address for the clients of a protocol.
type Port struct {
	Protocol
	Address string
	// Optional lets the server go on without the port if it is taken.
	Optional bool
}

// At returns the usual port of a protocol on a host.
func (p Protocol) At(host string) Port {
	return Port{Protocol: p, Address: net.JoinHostPort(host, strconv.Itoa(p.Port))}
}

type openPort struct {
	Port
	listener net.Listener
	frontend Frontend // nil before serve
}

// openPorts opens the ports, so that clients may already connect.
func (s *Server) openPorts() error {
	for _, p := range s.config.Ports {
		if err := s.security.checkExposure(p.Flag, p.Address); err != nil {
			return err
		}
		l, err := host.Listen(p.Address)
		if err != nil && p.Optional {
			continue
		}
		if err != nil {
			return portError("--"+p.Flag, err)
		}
		if simulation := s.config.Simulation; simulation != nil && simulation.Wrap != nil {
			l = simulation.Wrap(l)
		}
		if c := s.security.client(); c != nil {
			l = tls.NewListener(l, c)
		}
		s.ports = append(s.ports, &openPort{Port: p, listener: l})
	}
	return nil
}

// portError explains why a port can't be opened.
func portError(flag string, err error) error {
	if errors.Is(err, syscall.EADDRINUSE) || errors.Is(err, windowsAddressInUse) {
		return fmt.Errorf("%s: another program uses this port, perhaps another queue; stop it, or choose another port: %w", flag, err)
	}
	if errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, windowsAddressNotAvailable) {
		return fmt.Errorf("%s: the address is of another computer; check it, and --id: %w", flag, err)
	}
	return fmt.Errorf("%s: %w", flag, err)
}

// serve begins to answer clients.
func (s *Server) serve(queue *broker.Server) {
	backend := Backend{Users: s.security.users, Log: s.config.Log, Listeners: s.Listeners(), Insecure: s.config.Insecure, Connections: s.connections}
	for _, p := range s.ports {
		backend.Advertise = cmp.Or(s.config.Advertise, reachableAddress(p.Address, p.listener))
		backend.Queue = queue
		if p.Flag == Kafka.Flag && len(s.replicas) > 1 {
			backend.Queue = soleBroker{queue, s.replicas}
		}
		p.frontend = p.New(backend)
	}
	for _, p := range s.ports { // now that connections can read all frontends
		go func() { s.fail(fmt.Errorf("%s: %w", p.Name, p.frontend.Serve(s.budget.Attach(p.listener)))) }()
	}
}

func (s *Server) connections() (all []roster.Connection) {
	for _, p := range s.ports {
		if lister, ok := p.frontend.(interface{ Connections() []roster.Connection }); ok {
			all = append(all, lister.Connections()...)
		}
	}
	return all
}

// Listeners returns the addresses of the open ports, by flag.
func (s *Server) Listeners() map[string]net.Addr {
	all := make(map[string]net.Addr)
	for _, p := range s.ports {
		all[p.Flag] = p.listener.Addr()
	}
	return all
}

// shutdownTimeout is how long clients may take to hear that the server stops.
const shutdownTimeout = 2 * time.Second

// closePorts ends the connections of clients and closes the ports. The queue has to answer meanwhile.
func (s *Server) closePorts() error {
	ctx, cancel := context.WithTimeout(context.Background(), shutdownTimeout)
	defer cancel()
	var all error
	for _, p := range s.ports {
		if p.frontend == nil {
			_ = p.listener.Close()
		} else if err := p.frontend.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) {
			all = errors.Join(all, err)
		}
	}
	return all
}

// The sockets of Windows have their own errors, WSAEADDRINUSE and WSAEADDRNOTAVAIL, which package syscall doesn't name.
const (
	windowsAddressInUse        syscall.Errno = 10048
	windowsAddressNotAvailable syscall.Errno = 10049
)

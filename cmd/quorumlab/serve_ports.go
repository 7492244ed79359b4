package main

import (
	"fmt"
	"io"
	"net"
	"strconv"

	"quorumlab/internal/server"
	"quorumlab/internal/server/management"
)

// listenerFlag describes the flag that sets the listen address for one client protocol.
type listenerFlag struct {
	server.Protocol
	// optional allows the server to start without this listener if its default port is unavailable,
	// so that a user who does not need the protocol is not affected by another program on that
	// port.
	optional bool
	// examples is a format string with sample client commands, in which %[1]s is the listen
	// address.
	examples string
}

var httpProtocol = server.Protocol{Name: "HTTP", Flag: "http", Port: 15672, New: func(b server.Backend) server.Frontend {
	return &management.Server{
		Queue: b.Queue.(management.Queue), Users: b.Users, Listeners: b.Listeners, ShortNames: b.Insecure, Connections: b.Connections,
		Log: b.Log,
	}
}}

// listenerFlags contains an entry for each client protocol that the server supports.
var listenerFlags = []listenerFlag{{
	Protocol: server.AMQP,
	examples: `AMQP clients connect to amqp://guest:guest@%[1]s. With Debian's amqp-tools package, try:
  amqp-declare-queue --url amqp://%[1]s --queue hello
  amqp-publish --url amqp://%[1]s --routing-key hello --body world
  amqp-get --url amqp://%[1]s --queue hello
`,
}, {
	Protocol: server.MQTT,
	examples: `MQTT clients connect to %[1]s. With Debian's mosquitto-clients package, try:
  mosquitto_pub -L mqtt://%[1]s/hello -m world --retain
  mosquitto_sub -L mqtt://%[1]s/hello -C 1
`,
}, {
	Protocol: server.Kafka,
	optional: true,
	examples: `Kafka clients connect to %[1]s. With Debian's kcat package, try:
  echo world | kcat -b %[1]s -t hello -P
  kcat -b %[1]s -t hello -C -e
`,
}, {
	Protocol: httpProtocol,
	optional: true,
	examples: "HTTP clients connect to %[1]s. To inspect the queue, open http://%[1]s/\n",
}}

// ports returns the listeners that the flags enable.
func (o *serveOptions) ports() (ports []server.Port) {
	for _, d := range listenerFlags {
		if address := *o.addresses[d.Flag]; address != "none" {
			ports = append(ports, server.Port{Protocol: d.Protocol, Address: address, Optional: d.optional && !o.explicit[d.Flag]})
		}
	}
	return ports
}

// printConnectionHelp prints each listener's address with sample client commands. It omits the
// commands if clients need a password or certificates.
func (o *serveOptions) printConnectionHelp(out io.Writer, listeners map[string]net.Addr) {
	hasPublicPort := false
	for _, d := range listenerFlags {
		listener, open := listeners[d.Flag]
		if !open {
			continue
		}
		address := listener.String()
		if tcp, ok := listener.(*net.TCPAddr); ok && tcp.IP.IsUnspecified() { // clients cannot connect to [::]
			address = net.JoinHostPort("127.0.0.1", strconv.Itoa(tcp.Port))
			hasPublicPort = true
		}
		if d.Flag == server.Kafka.Flag && o.Advertise != "" { // Kafka clients are redirected to this address anyway
			address = o.Advertise
		}
		if o.Users != "" || o.TLS != "" {
			fmt.Fprintf(out, "\n%s clients connect to %s\n", d.Name, o.url(d.Flag, address))
		} else {
			fmt.Fprintf(out, "\n"+d.examples, address)
		}
	}
	if hasPublicPort {
		fmt.Fprintln(out, "\nTo connect from another machine, replace 127.0.0.1 with this machine's name or address.")
	}
}

func printDisabledPorts(out io.Writer, ports []server.DisabledPort) {
	for _, p := range ports {
		fmt.Fprintf(out, "\nThe %s listener is disabled because %s. Choose another address with --%s.\n", p.Name, p.Reason(), p.Flag)
	}
}

// url returns the connection string for clients that need a password or certificates.
func (o *serveOptions) url(scheme, address string) string {
	if scheme == "kafka" { // Kafka clients take configuration properties rather than a URL
		switch {
		case o.Users == "":
			return address + " with security.protocol=SSL"
		case o.TLS == "":
			return address + " with security.protocol=SASL_PLAINTEXT and sasl.mechanism=PLAIN"
		}
		return address + " with security.protocol=SASL_SSL and sasl.mechanism=PLAIN"
	}
	if o.Users != "" {
		address = "NAME:PASSWORD@" + address
	}
	if o.TLS != "" {
		scheme += "s"
	}
	return scheme + "://" + address
}

package server

import (
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
)

// checkAdvertise validates the value of the --kafka-advertise flag.
func checkAdvertise(address string) error {
	name, digits, _ := net.SplitHostPort(address)
	port, _ := strconv.Atoi(digits)
	if address != "" && (name == "" || strings.ContainsAny(name, "/, ") || net.ParseIP(name).IsUnspecified() || port < 1 || port > 65535) {
		return fmt.Errorf("--kafka-advertise: invalid address %q; want the HOST:PORT that clients connect to, such as localhost:9092", address)
	}
	return nil
}

// reachableAddress returns the default address to advertise to Kafka clients. It keeps the
// configured host name, because that name may appear in a TLS certificate. If the server listens on
// all interfaces, it uses the machine's host name, as Kafka does.
func reachableAddress(configured string, l net.Listener) string {
	name, _, _ := net.SplitHostPort(configured)
	bound, port, _ := net.SplitHostPort(l.Addr().String())
	if net.ParseIP(name).IsUnspecified() {
		name, _ = os.Hostname()
	}
	if name == "" {
		name = bound
	}
	return net.JoinHostPort(name, port)
}

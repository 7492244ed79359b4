package server

import (
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
)

// checkAdvertise checks the value of --kafka-advertise.
func checkAdvertise(address string) error {
	name, digits, _ := net.SplitHostPort(address)
	port, _ := strconv.Atoi(digits)
	if address != "" && (name == "" || strings.ContainsAny(name, "/, ") || net.ParseIP(name).IsUnspecified() || port < 1 || port > 65535) {
		return fmt.Errorf("--kafka-advertise: %q: want the HOST:PORT that clients connect to, such as localhost:9092", address)
	}
	return nil
}

// reachableAddress returns the address that Kafka's clients are told by default. The host stays as
// typed, because a certificate names it. For all interfaces, it is the name of this computer, as in Kafka.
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

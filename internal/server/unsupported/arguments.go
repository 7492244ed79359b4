// Package unsupported knows which arguments of a declaration RabbitMQ accepts and this server doesn't.
// The AMQP server refuses such a declaration, and the import of definitions skips it.
//
// An unknown argument that begins with x- is among them, because it may ask for something that this
// server doesn't do.
package unsupported

import (
	"fmt"
	"slices"
	"strings"
)

// ofQueues are the arguments whose values package amqp checks.
var ofQueues = []string{
	"x-dead-letter-exchange", "x-dead-letter-routing-key", "x-dead-letter-strategy", "x-delivery-limit", "x-expires",
	"x-max-in-memory-bytes", "x-max-in-memory-length", "x-max-length", "x-max-length-bytes", "x-max-priority",
	"x-message-ttl", "x-overflow", "x-queue-leader-locator", "x-queue-master-locator", "x-queue-mode", "x-queue-type",
	"x-queue-version", "x-quorum-initial-group-size", "x-single-active-consumer",
}

// ignored are accepted with any value.
var ignored = []string{
	"x-ha-policy", "x-ha-policy-params", "x-ha-mode", "x-ha-params", "x-ha-nodes", "x-ha-sync-mode",
	"x-quorum-target-group-size", "x-consumer-timeout",
}

// QueueArgument returns why a queue can't have an argument, or "". The value is given as text.
func QueueArgument(name, value string) (reason string) {
	switch {
	case name == "x-queue-type" && value == "stream":
		return "streams are not supported"
	case name == "x-overflow" && value == "reject-publish-dlx":
		return "reject-publish-dlx is not supported; use reject-publish"
	case (name == "x-max-length" || name == "x-max-length-bytes") && value == "0":
		return fmt.Sprintf("an %s of 0 is not supported; use at least 1", name)
	case slices.Contains(ofQueues, name):
		return ""
	}
	return unknown(name)
}

// ExchangeArgument is QueueArgument for an exchange.
func ExchangeArgument(name, _ string) (reason string) { return unknown(name) }

func unknown(name string) (reason string) {
	if strings.HasPrefix(name, "x-") && !slices.Contains(ignored, name) {
		return fmt.Sprintf("the argument %q is not supported", name)
	}
	return ""
}

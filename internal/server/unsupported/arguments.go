// Package unsupported identifies the declaration arguments that RabbitMQ accepts but this server
// does not. The AMQP server rejects a declaration with such an argument, and a definitions import
// skips it.
//
// Any unknown argument that starts with "x-" is treated as unsupported, because it may request a
// feature that this server does not implement.
package unsupported

import (
	"fmt"
	"slices"
	"strings"
)

// ofQueues lists the supported queue arguments. Package amqp validates their values.
var ofQueues = []string{
	"x-dead-letter-exchange", "x-dead-letter-routing-key", "x-dead-letter-strategy", "x-delivery-limit", "x-expires",
	"x-max-in-memory-bytes", "x-max-in-memory-length", "x-max-length", "x-max-length-bytes", "x-max-priority",
	"x-message-ttl", "x-overflow", "x-queue-leader-locator", "x-queue-master-locator", "x-queue-mode", "x-queue-type",
	"x-queue-version", "x-quorum-initial-group-size", "x-single-active-consumer",
}

// ignored lists the arguments that are accepted with any value.
var ignored = []string{
	"x-ha-policy", "x-ha-policy-params", "x-ha-mode", "x-ha-params", "x-ha-nodes", "x-ha-sync-mode",
	"x-quorum-target-group-size", "x-consumer-timeout",
}

// QueueArgument returns the reason why a queue argument is unsupported, or "" if it is supported.
// The argument's value is passed in string form.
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

// ExchangeArgument is like QueueArgument, but for an exchange argument.
func ExchangeArgument(name, _ string) (reason string) { return unknown(name) }

func unknown(name string) (reason string) {
	if strings.HasPrefix(name, "x-") && !slices.Contains(ignored, name) {
		return fmt.Sprintf("the argument %q is not supported", name)
	}
	return ""
}

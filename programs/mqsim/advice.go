package mqsim

import (
	"cmp"
	"strings"

	"quorumlab/internal/server/mqstory"
)

// adviceSection formats advice as the last section of a failure report. It returns "" if there is
// no advice.
func adviceSection(advice string) string {
	if advice == "" {
		return ""
	}
	return section("Suggested fix:", strings.Split(advice, "\n"))
}

const adviceForPanics = "If the program is expected to panic and restart, set RestartAfterPanic in mqsim.System."

// adviceForChecks contains the suggested fix for each built-in check. Checks that are not listed
// include their advice in the violation message.
var adviceForChecks = map[string]string{
	requestsSucceed: "Reconnect to the broker after an error, and set a timeout on every call.",
	publishersReturn: "Reconnect the publisher after an error.\n" +
		"Set a timeout for each publisher confirm, and republish the message if it expires.",
	consumersReturn: "When deliveries stop or the channel closes, make the consumer reconnect, redeclare its queue and resubscribe.",
	queuesDrain: "Acknowledge, reject or commit every message, even if its handler fails.\n" +
		"If the consumer is just slow, increase Settle in mqsim.System.",
	knownDeliveries: "Settle each delivery exactly once, on the channel that received it.",
}

var adviceForLosses = map[lossKind]string{
	deletedWithQueue: "Declare the queue without auto-delete.",
	missedQueue:      "Declare the queue without auto-delete.",
	lostInRestart:    "Declare the queue as durable, and publish persistent messages.",
	skippedByGroup:   "Start from the earliest offset if the group has no committed offset, and commit only records that have been processed.",
}

// advise returns a suggested fix for a finding, or "" if there is none.
func (w *wire) advise(f *finding, lifecycles []mqstory.Line) string {
	if !f.fromUser {
		return cmp.Or(f.advice, adviceForChecks[f.Invariant])
	}
	headline, _, _ := strings.Cut(f.Detail, "\n")
	if _, found := firstIdentifier(headline, w.hosts); !found {
		return "Include a message's number or ID in the error that Check returns, so that this report can trace the message."
	}
	named := namedMessages(lifecycles, headline, w.hosts)
	if len(named) == 0 {
		return "If the application accepted the request, store the outgoing message in the same transaction as the " +
			"request, and publish it from there (the outbox pattern)."
	}
	return w.adviseOn(named[0])
}

// adviseOn returns a suggested fix for a message that an error from System.Check refers to. We
// cannot know what the error means, so the advice is based on what happened to the message. It
// returns "" if nothing unusual happened.
func (w *wire) adviseOn(lifecycle mqstory.Line) string {
	m := w.messages[lifecycle.Body]
	switch {
	case m == nil:
		return ""
	case lifecycle.Deliveries == 0 && !m.confirmed:
		return "The broker never confirmed this message. Wait for the publisher confirm, and republish after any error."
	case lifecycle.Deliveries == 0:
		return "No consumer received this message. Make it persistent, and use a queue, session or group " +
			"that retains messages while its consumer is offline."
	case lifecycle.Deliveries > 1:
		return "If the message took effect twice, store its ID atomically with its effect, and skip IDs that you have seen.\n" +
			"If it had no effect, sync your data before you acknowledge a duplicate."
	case lifecycle.Unusual && lifecycle.Ended:
		return "If this message's effect is missing, acknowledge or commit the message only after the effect is durable."
	}
	return ""
}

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
	return section("What to do:", strings.Split(advice, "\n"))
}

const adviceForPanics = "If the program is meant to panic and start again, set RestartAfterPanic in mqsim.System."

// adviceForChecks contains the suggested fix for each built-in check. Checks that are not listed
// include their advice in the violation message.
var adviceForChecks = map[string]string{
	requestsSucceed: "After an error, let the program connect to the broker again, and give each call a timeout.",
	publishersReturn: "After an error, let the publisher connect again.\n" +
		"Give it a timeout for each confirmation, and then let it publish again.",
	consumersReturn: "When deliveries end or the channel closes, let the consumer connect, declare and subscribe again.",
	queuesDrain: "Acknowledge, reject or commit each message, also if its handler fails.\n" +
		"If the consumer is only slow, raise Settle in mqsim.System.",
	knownDeliveries: "Settle each delivery once, and only on the channel on which it came.",
}

var adviceForLosses = map[lossKind]string{
	deletedWithQueue: "Declare the queue without auto-delete.",
	missedQueue:      "Declare the queue without auto-delete.",
	lostInRestart:    "Declare the queue as durable, and publish persistent messages.",
	skippedByGroup:   "Let a group without an offset begin at the oldest record, and commit only handled records.",
}

// advise returns a suggested fix for a finding, or "" if there is none.
func (w *wire) advise(f *finding, lifecycles []mqstory.Line) string {
	if !f.fromUser {
		return cmp.Or(f.advice, adviceForChecks[f.Invariant])
	}
	headline, _, _ := strings.Cut(f.Detail, "\n")
	if _, found := firstIdentifier(headline, w.hosts); !found {
		return "Let the error of Check name the number or ID of a message. The report then follows that message."
	}
	named := namedMessages(lifecycles, headline, w.hosts)
	if len(named) == 0 {
		return "If the application has accepted the request, store its message in the same transaction as the " +
			"request, and publish it from there."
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
		return "The broker has never confirmed this message. Wait for its confirmation, and publish again after any error."
	case lifecycle.Deliveries == 0:
		return "No consumer has got this message. Make it persistent, and use a queue, session or group " +
			"that keeps messages while its consumer is away."
	case lifecycle.Deliveries > 1:
		return "If the message had its effect twice, store its ID together with the effect, and skip known IDs.\n" +
			"If it had no effect, sync your data before you acknowledge a message that you already know."
	case lifecycle.Unusual && lifecycle.Ended:
		return "If the effect of this message is missing, acknowledge or commit it only after the effect is stored."
	}
	return ""
}

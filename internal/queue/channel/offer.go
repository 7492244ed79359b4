package channel

import "time"

// Offer tells the clients of a run what they need to decide for or against channels.
type Offer struct {
	Push bool
	// FixedClients are those of links and replays from before release 0.6 without terms=equal. They
	// neither keep their rate, nor wait for consumers, nor adapt their timeouts.
	FixedClients bool
	// BuiltIn means that the clients are those of a named scenario. Their options that rule out a channel
	// only serve runs in which they poll.
	BuiltIn   bool
	Heartbeat time.Duration
}

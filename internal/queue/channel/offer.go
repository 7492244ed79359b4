package channel

import "time"

// Offer contains the run settings that clients need in order to choose between channels and
// polling.
type Offer struct {
	Push bool
	// FixedClients selects the legacy client behaviour, for links and replays created before
	// release 0.6 without terms=equal. Such clients do not maintain their request rate, wait for
	// consumers or adapt their timeouts.
	FixedClients bool
	// BuiltIn reports whether the clients belong to a built-in scenario. Any of their options that
	// are incompatible with channels then apply only to runs in which they poll.
	BuiltIn   bool
	Heartbeat time.Duration
}

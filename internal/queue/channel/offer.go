package channel

import "time"

// Offer contains the run settings that clients need in order to choose between channels and
// polling.
type Offer struct {
	Push bool
	// FixedClients selects the legacy client behaviour, which is needed to reproduce run URLs and
	// replay files created before release 0.6 without the setting terms=equal. Legacy clients do
	// not maintain their request rate, wait for consumers or adapt their timeouts.
	FixedClients bool
	// BuiltIn reports whether the clients belong to a built-in scenario. If so, client options that
	// are incompatible with channels are ignored in runs that use channels.
	BuiltIn   bool
	Heartbeat time.Duration
	// Abandons reports whether the publishers for at-most-once queues abandon their unconfirmed
	// messages when a connection ends. In replay files from before release 0.9, they resend them.
	Abandons bool
}

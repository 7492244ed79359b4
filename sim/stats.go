package sim

// Stats contains a run's event counters. They allow a passing run to show that its faults took
// effect.
type Stats struct {
	MessagesSent       int
	MessagesDelivered  int // passed to a handler, including duplicates
	MessagesDropped    int
	MessagesDuplicated int // duplicates created by the network
	MessagesCorrupted  int // dropped because they were corrupted in transit
	MessagesFiltered   int // dropped by a Filter, BareQuorums or OneMessage fault
	MessagesHeld       int // held back by a Clog fault
	BytesSent          int
	TimersExpired      int
	Syncs              int // syncs that completed successfully
	Boots              int
	Crashes            int
	Exits              int
	UnsyncedBytesLost  int // bytes that were written but not successfully synced, and then lost in a crash
	DiskErrors         int // reads, writes and syncs that failed because of a fault
	DiskDamage         int // flipped bits, lost or misdirected sectors, stale files, and syncs that falsely reported success
}

// Stats returns the current values of the run's counters.
func (w *World) Stats() Stats { return w.stats }

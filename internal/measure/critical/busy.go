package critical

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/internal/measure/served"
	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
	"quorumlab/sim"
)

// Resource identifies something that can limit throughput. Its value appears in tables, sentences
// and saved files.
type Resource string

// Resources used by a cluster and its clients.
const (
	LeaderProcessor Resource = "the leader's processor"
	OtherProcessor  Resource = "a server's processor"
	ClientProcessor Resource = "a client's processor"
	LeaderDisk      Resource = "the leader's disk"
	OtherDisk       Resource = "a server's disk"
	Link            Resource = "a link"
	// Window is the limit on commands in flight. It is busy while a server holds back a request
	// until earlier commands complete.
	Window Resource = "the window of commands"
)

// Resources used only by the clients of a queue.
const (
	ConsumerWork Resource = "the consumers' work"
	// Prefetch is busy while a message waits in the queue because every consumer has reached its
	// prefetch limit.
	Prefetch Resource = "the prefetch"
	// PublisherWindow is busy while a publisher holds back a message until its earlier messages are
	// confirmed.
	PublisherWindow Resource = "the publisher's window"
)

// QueueResources returns the resources that are specific to the clients of a queue.
func QueueResources() []Resource { return []Resource{ConsumerWork, Prefetch, PublisherWindow} }

// Resources returns the cluster's resources, in the order in which tables show them.
func Resources() []Resource {
	return []Resource{LeaderProcessor, OtherProcessor, ClientProcessor, LeaderDisk, OtherDisk, Link, Window}
}

// Busy returns the utilisation of each resource during the period, as a fraction. The paths are the
// critical paths of the operations in that period.
//
// If there are multiple followers, clients or links, Busy reports the busiest one that lies on the
// critical paths. A slow follower, for example, may be saturated without limiting throughput,
// because the other servers form a quorum.
func (r *Run) Busy(period served.Span, paths []Path) map[Resource]float64 {
	times := r.busyTimes(period)
	needed := neededMachines(paths)
	shares := map[Resource]float64{Window: windowShare(period, paths)}
	for u, busy := range times {
		if (u.from == 0 || needed[u.from]) && (u.to == 0 || needed[u.to]) || len(needed) == 0 {
			shares[u.resource] = max(shares[u.resource], busy.Seconds()/period.Length().Seconds())
		}
	}
	return shares
}

// unit identifies a single processor, disk or network link. The leader's units have no machine ID,
// because leadership moves between servers.
type unit struct {
	resource Resource
	from, to node.ID
}

func (r *Run) busyTimes(period served.Span) map[unit]time.Duration {
	times := make(map[unit]time.Duration)
	add := func(u unit, busy served.Span) {
		if length := busy.Within(period); length > 0 {
			times[u] += length
		}
	}
	for i := range r.Calls {
		c := &r.Calls[i]
		processor, disk := unit{OtherProcessor, c.Machine, 0}, unit{OtherDisk, c.Machine, 0}
		switch {
		case c.Leads:
			processor, disk = unit{resource: LeaderProcessor}, unit{resource: LeaderDisk}
		case !causal.IsServer(c.Machine):
			processor.resource = ClientProcessor
		}
		add(processor, served.Span{Start: c.At, End: c.Done})
		if c.Event == sim.Synced && c.Cause != causal.None {
			add(disk, served.Span{Start: max(c.Began, r.Calls[c.Cause].At), End: c.Ready})
		}
	}
	for i := range r.Messages {
		m := &r.Messages[i]
		add(unit{Link, m.From, m.To}, served.Span(m.OnWire))
	}
	return times
}

// neededMachines returns the machines that operations actually wait for: the clients on any of the
// critical paths, and the servers on more than a negligible fraction of them.
func neededMachines(paths []Path) map[node.ID]bool {
	const minFraction = 0.02
	visits := make(map[node.ID]int)
	for _, p := range paths {
		for _, s := range p.Steps {
			if s.Part == Network {
				visits[s.To]++
			}
		}
	}
	needed := make(map[node.ID]bool)
	for id, n := range visits {
		if !causal.IsServer(id) || float64(n) >= minFraction*float64(len(paths)) {
			needed[id] = true
		}
	}
	return needed
}

// windowShare returns the fraction of the period during which at least one request was blocked by
// the limit on in-flight commands. Under overload, only the earliest requests complete and have a
// critical path, so the period is truncated at the last message on any path.
func windowShare(period served.Span, paths []Path) float64 {
	var waits []served.Span
	var lastAnswered time.Duration
	for _, p := range paths {
		for _, s := range p.Steps {
			if s.Detail == forWindow {
				waits = append(waits, s.Span)
			}
			if s.Part == Network {
				lastAnswered = max(lastAnswered, s.Start)
			}
		}
	}
	period.End = min(period.End, lastAnswered)
	if period.Length() <= 0 {
		return 0
	}
	slices.SortFunc(waits, func(a, b served.Span) int { return cmp.Compare(a.Start, b.Start) })
	var full, covered time.Duration
	for _, wait := range waits {
		wait.Start = max(wait.Start, covered)
		full += wait.Within(period)
		covered = max(covered, wait.End)
	}
	return full.Seconds() / period.Length().Seconds()
}

// IsDisk reports whether r is a disk.
func (r Resource) IsDisk() bool { return r == LeaderDisk || r == OtherDisk }

// SharesSyncs reports whether operations wait for at most the remainder of one disk sync before
// their own sync starts, as they do with group commit. If not, operations are queueing for the
// disk.
func SharesSyncs(paths []Path) bool {
	const variation = 1.5 // if sync times vary, the remainder of one sync can be longer than the next sync
	var own, waited time.Duration
	for _, p := range paths {
		for _, s := range p.Steps {
			switch {
			case s.Part == Disk:
				own += s.Length()
			case s.Detail == forDisk:
				waited += s.Length()
			}
		}
	}
	return own > 0 && waited.Seconds() <= variation*own.Seconds()
}

package critical

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/internal/study/served"
	"quorumlab/node"
	"quorumlab/sim"
)

// Resource is something that can limit throughput. Its value is its name in tables and sentences.
type Resource string

// The resources of a cluster.
const (
	LeaderProcessor Resource = "the leader's processor"
	OtherProcessor  Resource = "a server's processor"
	ClientProcessor Resource = "a client's processor"
	LeaderDisk      Resource = "the leader's disk"
	OtherDisk       Resource = "a server's disk"
	Link            Resource = "a link"
	// Window is busy while a server holds back a request until earlier ones are done.
	Window Resource = "the window of commands"
)

// The resources of a queue's clients.
const (
	ConsumerWork Resource = "the consumers' work"
	// Prefetch is busy while a message waits in the queue, because no consumer has room for it.
	Prefetch Resource = "the prefetch"
	// PublisherWindow is busy while a publisher holds back a message until earlier ones are confirmed.
	PublisherWindow Resource = "the publisher's window"
)

// QueueResources lists those of a queue's clients.
func QueueResources() []Resource { return []Resource{ConsumerWork, Prefetch, PublisherWindow} }

// Resources lists those of a cluster in the order in which tables show them.
func Resources() []Resource {
	return []Resource{LeaderProcessor, OtherProcessor, ClientProcessor, LeaderDisk, OtherDisk, Link, Window}
}

// Busy returns the share of a period in which each resource is busy. The paths are those of the operations.
//
// Of several followers, clients or links, the busiest counts. But it must be on the paths: a slow follower
// may be busy all the time, while the others do the work.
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

// unit is one processor, disk or link. Those of the leader have no machine, because leaders take turns.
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
	for i := range r.calls {
		c := &r.calls[i]
		processor, disk := unit{OtherProcessor, c.machine, 0}, unit{OtherDisk, c.machine, 0}
		switch {
		case c.leads:
			processor, disk = unit{resource: LeaderProcessor}, unit{resource: LeaderDisk}
		case !isServer(c.machine):
			processor.resource = ClientProcessor
		}
		add(processor, served.Span{Start: c.at, End: c.done})
		if c.event == sim.Synced && c.cause != none {
			add(disk, served.Span{Start: max(c.began, r.calls[c.cause].at), End: c.ready})
		}
	}
	for i := range r.messages {
		m := &r.messages[i]
		add(unit{Link, m.from, m.to}, m.onWire)
	}
	return times
}

// neededMachines returns those that are on more than a few paths.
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
		if !isServer(id) || float64(n) >= minFraction*float64(len(paths)) {
			needed[id] = true
		}
	}
	return needed
}

// windowShare returns the share of the time in which some request waits for earlier commands. Under overload,
// only the first requests get an answer and a path, so the period ends with the last of these.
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

// IsDisk reports whether a resource is a disk.
func (r Resource) IsDisk() bool { return r == LeaderDisk || r == OtherDisk }

// SharesSyncs reports whether operations wait for at most the rest of one sync before their own, as with
// group commit. Otherwise they queue for the disk.
func SharesSyncs(paths []Path) bool {
	const variation = 1.5 // the rest of a sync can be longer than the next one, if their times vary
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

package setup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/text/digits"
	"quorumlab/internal/text/names"
	"quorumlab/lab"
	"quorumlab/raft"
	"quorumlab/sim"
)

func describeServers(s lab.Scenario) string { return names.Count(s.Servers, "server") }

// Load describes the clients' request rate and sessions, or returns "" if they are unknown.
func Load(s lab.Scenario) string {
	sessions, rate := 0, 0.0
	for _, l := range s.Clients {
		if l.Calls == nil { // listed calls override the other fields
			sessions += l.Sessions
			rate += l.Rate
		}
	}
	if IsQueue(s) && rate > 0 {
		return describeRate(rate, "message")
	}
	if s.Workload.Driver != nil { // a custom workload driver may interpret the session counts and rates differently
		return ""
	}
	var parts []string
	if sessions > 0 {
		parts = append(parts, names.Count(sessions, "closed-loop client"))
	}
	if rate > 0 {
		parts = append(parts, describeRate(rate, "request"))
	}
	return strings.Join(parts, " plus ")
}

func describeRate(rate float64, noun string) string {
	if rate != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%.6g %s per second", rate, noun)
}

// ThinkTime describes the think time of the closed-loop clients, which limits their
// throughput. It returns "" unless they all have the same non-zero think time.
func ThinkTime(s lab.Scenario) string {
	var times []time.Duration
	for _, l := range s.Clients {
		if l.Sessions > 0 {
			times = append(times, l.Think)
		}
	}
	if s.Workload.Driver != nil || len(slices.Compact(times)) != 1 || times[0] == 0 {
		return ""
	}
	return "think time of " + duration(times[0])
}

// describeLatency describes the network latency without the parameters of its distribution. It
// returns "" if the latency depends on regions.
func describeLatency(s lab.Scenario) string {
	network := s.World.Network
	if len(network.Regions.RoundTrips) > 0 || network.Latency == sim.Constant(0) || network.Latency == (sim.Distribution{}) {
		return ""
	}
	words, _ := network.Latency.Describe()
	return "one-way network latency of " + words
}

func minElectionTimeout(s lab.Scenario) time.Duration {
	return cmp.Or(s.Settings.ElectionTimeout, raft.DefaultConfig(nil).ElectionTimeoutMin)
}

func describeMinTimeout(s lab.Scenario) string {
	return "minimum election timeout of " + duration(minElectionTimeout(s))
}

func describeElectionTimeout(s lab.Scenario) string {
	low := minElectionTimeout(s)
	if spread := cmp.Or(s.Settings.ElectionSpread, low); spread > 0 {
		return "election timeout of " + between(low, low+spread)
	}
	return "election timeout of " + duration(low)
}

// NoCPUTime is the result of [BaseCPU] if messages take no CPU time.
const NoCPUTime = "zero"

// BaseCPU describes the CPU time per message without any faults.
func BaseCPU(s lab.Scenario) string {
	cpu, text := s.World.CPU, NoCPUTime
	if _, slow := cpu.PerMessage.Typical(); slow > 0 {
		_, text = cpu.PerMessage.Describe()
	}
	if cpu.PerByte > 0 {
		text += " plus " + digits.ExactDuration(cpu.PerByte) + " per byte"
	}
	return text
}

// optionsAsSettings returns the settings that correspond to a scenario's Settings field, other than
// defaults, election timeouts and protocol extensions, which are described separately.
func optionsAsSettings(s lab.Scenario) (settings []string) {
	add := func(isChanged bool, name string, value any) {
		if isChanged {
			settings = append(settings, fmt.Sprintf("%s=%v", name, value))
		}
	}
	o := s.Settings
	add(o.Reads != "" && o.Reads != lab.ReadLog, "reads", o.Reads)
	add(o.NoDeduplication, "deduplication", "off")
	add(o.SnapshotEvery > 0, "snapshot-every", o.SnapshotEvery)
	add(o.SnapshotKeep != 0, "snapshot-keep", max(o.SnapshotKeep, 0))
	add(o.WriteQuorum > 0, "write-quorum", o.WriteQuorum)
	add(o.Heartbeat > 0, "heartbeat", o.Heartbeat)
	return settings
}

// Options lists the features of Raft and Paxos that settings can enable or disable.
var Options = []struct {
	Name string
	IsOn func(s lab.Settings) bool
}{
	{"PreVote", func(s lab.Settings) bool { return !s.NoPreVote }},
	{"CheckQuorum", func(s lab.Settings) bool { return !s.NoCheckQuorum }},
	{"back-off", func(s lab.Settings) bool { return s.CandidateBackoff }},
	{"batching", func(s lab.Settings) bool { return !s.NoBatching }},
	{"pipelining", func(s lab.Settings) bool { return !s.NoPipelining }},
	{"parallel writes", func(s lab.Settings) bool { return !s.NoParallelWrite }},
	{ReorderBuffer, func(s lab.Settings) bool { return !s.NoReorderBuffer }},
}

// ReorderBuffer is the name of an option that only Raft has.
const ReorderBuffer = "Raft's reorder buffer"

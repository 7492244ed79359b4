package lab

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/lab/internal/options"
)

// This file defines the cluster, client and protocol settings. The queue settings are in
// plan_settings_queue.go.

var clusterSettings = []Setting{
	{
		Name: "servers", About: "the number of servers",
		Label: "servers", Examples: []string{"3", "5", "7", "9"},
		kind: wholeNumber(1, 15), needs: needsConsensus,
		apply: func(d *draft, v settingValue) { d.Servers = int(v.number) },
	},
	{
		Name: "duration", About: "the time in which clients start operations",
		Label: "duration", Unit: "s", Examples: []string{"10s", "20s", "40s"},
		kind: timeSpan(100*time.Millisecond, time.Hour, time.Second),
		apply: func(d *draft, v settingValue) {
			d.Duration = v.duration
			d.userDuration = true
			d.burst.extension = 0
		},
	},
	{
		Name: "latency", About: "the time that a message takes in one direction",
		Label: "latency of the network", Unit: "ms", Examples: []string{"1ms", "2ms", "5ms", "10ms", "20ms"},
		kind:  timeOrDistribution,
		apply: func(d *draft, v settingValue) { d.World.Network.Latency = v.distribution },
	},
	{
		Name: "loss", About: "the share of messages that the network loses",
		Label: "messages lost", Unit: "%", Examples: []string{"0", "0.01", "0.02", "0.05", "0.1"},
		kind:  fraction,
		apply: func(d *draft, v settingValue) { d.World.Network.Loss = v.number / 100 },
	},
	{
		Name: "sync", About: "the time that a disk takes for a sync",
		Label: "time of a sync", Unit: "ms", Examples: []string{"1ms", "2ms", "5ms", "10ms"},
		kind:  timeOrDistribution,
		apply: func(d *draft, v settingValue) { d.World.Disk.Sync = v.distribution },
	},
	{
		Name: "cpu", About: "the time that a machine takes to handle a message",
		Label: "time to handle a message", Unit: "ms", Examples: []string{"0s", "100us", "200us", "400us"},
		kind:  timeOrDistribution,
		apply: func(d *draft, v settingValue) { d.World.CPU.PerMessage = v.distribution },
	},
}

var loadSettings = []Setting{
	{
		Name: "clients", About: "the number of clients, if all of them wait for each answer",
		Label: "clients", Examples: []string{"1", "2", "4", "8", "16"},
		kind: wholeNumber(1, 1000), needs: needsCommands,
		apply: func(d *draft, v settingValue) { d.setSessions(int(v.number)) },
	},
	{
		Name: "think", About: "the mean pause of such a client after an answer",
		Label: "pause after an answer", Unit: "ms", Examples: []string{"5ms", "10ms", "20ms", "40ms"},
		kind: timeSpan(0, time.Minute, time.Millisecond), needs: needsCommands,
		apply: func(d *draft, v settingValue) {
			for i, load := range d.Clients {
				if load.Sessions > 0 || d.legacy.thinkOnAllLoads {
					d.Clients[i].Think = v.duration
				}
			}
		},
	},
	{
		Name: "rate", About: "the requests per second, if no client waits for answers",
		Label: "requests per second", Examples: []string{"100", "200", "400", "800"},
		kind: perSecond(0.1, 10_000), needs: needsCommands,
		apply: func(d *draft, v settingValue) { d.setRate(v.number) },
	},
	{
		Name: "read-share", About: "the share of operations that only read",
		Label: "share of reads", Unit: "%", Examples: []string{"0", "0.5", "0.9", "1"},
		kind: fraction, needs: needsCommands,
		apply: func(d *draft, v settingValue) { d.setReadShare(v.number / 100) },
	},
	{
		Name: "value-size", About: "the bytes of each value that a client writes; they take time only if the bandwidth is limited",
		Label: "size of a value (bytes)", Examples: []string{"16", "128", "1024", "8192"},
		kind: wholeNumber(8, maxValueSize), needs: needsCommands,
		apply: func(d *draft, v settingValue) { d.setValueSize(int(v.number)) },
	},
	{
		Name: "client-timeout", About: "the time after which a client asks again; otherwise it fits the network",
		Label: "timeout of the clients", Unit: "ms", Examples: []string{"25ms", "50ms", "100ms", "400ms"},
		kind: timeSpan(time.Millisecond, time.Minute, time.Millisecond), needs: needsConsensus,
		apply: func(d *draft, v settingValue) { d.clients.timeout = v.duration },
	},
	{
		Name: "retries", About: "how often a client asks again after a timeout, before it gives up",
		Label: "retries", Examples: []string{"0", "1", "2", "4"},
		kind: wholeNumber(0, 100), needs: needsCommands,
		apply: func(d *draft, v settingValue) { d.clients.tries = int(v.number) + 1 },
	},
	{
		Name: "client-backoff", About: "the mean pause of a client before its first retry; it doubles with each further one",
		Label: "pause before the first retry", Unit: "ms", Examples: []string{"0s", "50ms", "200ms", "800ms"},
		kind: timeSpan(0, 10*time.Second, time.Millisecond), needs: needsCommands,
		apply: func(d *draft, v settingValue) { d.clients.backoff = v.duration },
	},
}

var protocolSettings = []Setting{
	{
		Name: "election-timeout", About: "the shortest election timeout; the longest is twice as long",
		Label: "shortest election timeout", Unit: "ms", Examples: []string{"25ms", "50ms", "150ms", "300ms", "600ms"},
		kind: timeSpan(time.Millisecond, time.Minute, time.Millisecond), needs: needsConsensus,
		apply: func(d *draft, v settingValue) { d.Settings.ElectionTimeout = v.duration },
	},
	{
		Name: "heartbeat", About: "the time between heartbeats; otherwise a third of the election timeout",
		Label: "time between heartbeats", Unit: "ms", Examples: []string{"10ms", "25ms", "50ms", "100ms"},
		kind: timeSpan(100*time.Microsecond, time.Minute, time.Millisecond), needs: needsConsensus,
		apply: func(d *draft, v settingValue) { d.Settings.Heartbeat = v.duration },
	},
	{
		Name: "reads", About: "how the leader answers reads: log, quorum or lease",
		Label: "read method", Examples: []string{"log", "quorum", "lease"},
		kind: word(string(ReadLog), string(ReadQuorum), string(ReadLease)), needs: needsConsensus,
		apply: func(d *draft, v settingValue) {
			if reads := Reads(v.text); reads != cmp.Or(d.Settings.Reads, ReadLog) || d.legacy.restatingChanges {
				d.Settings.Reads = reads
			}
		},
	},
	{
		Name: "write-quorum", About: "the servers that must store a command; an election needs the others and one more (Paxos)",
		Label: "write quorum", Examples: []string{"1", "2", "3"},
		kind: quorumSize, needs: needsConsensus,
		apply: (*draft).setWriteQuorum,
	},
	option("batching", "one message and one sync carry several commands", func(s *Settings, on bool) {
		s.NoBatching = !on
	}),
	option("pipelining", "the leader sends commands before earlier ones are answered", func(s *Settings, on bool) {
		s.NoPipelining = !on
	}),
	option("pre-vote", "a server asks first whether it could win an election", func(s *Settings, on bool) {
		s.NoPreVote = !on
	}),
	option("check-quorum", "a leader steps down if it hears from no majority", func(s *Settings, on bool) {
		s.NoCheckQuorum = !on
	}),
	option("backoff", "servers wait twice as long after each failed election, up to eight times", func(s *Settings, on bool) {
		s.CandidateBackoff = on
		s.NoBackoff = !on
	}),
	option("reorder-buffer", "a follower keeps entries that have overtaken earlier ones (Raft)", func(s *Settings, on bool) {
		s.NoReorderBuffer = !on
	}),
	option("early-requests", "clients don't wait for the first election, and a request can start it (Paxos)", func(s *Settings, on bool) {
		s.EarlyRequests = on
	}),
	{
		Name: "additions", About: "pipelining, pre-vote, check-quorum, backoff, reorder-buffer and parallel writes; the papers have none",
		Label: "additions", Examples: []string{"off", "on"},
		kind: onOrOff, needs: needsConsensus,
		apply: func(d *draft, v settingValue) { d.setAdditions(v.on) },
	},
	termsSetting,
}

const termsName = "terms"

// termsSetting selects the default protocol options. It is applied by chooseTerms, before all other
// settings.
var termsSetting = Setting{
	Name: termsName, About: "equal options for Raft and Paxos, or each package's own defaults",
	Label: "terms", Examples: []string{"own", "equal"},
	kind: word("equal", "own"), needs: needsConsensus,
}

// option returns a setting that enables or disables a protocol feature.
func option(name, about string, set func(s *Settings, on bool)) Setting {
	return Setting{
		Name: name, About: about,
		Label: name, Examples: []string{"off", "on"},
		kind: onOrOff, needs: needsConsensus,
		apply: func(d *draft, v settingValue) {
			options.SplitPlain(&d.Settings)
			set(&d.Settings, v.on)
		},
	}
}

// setAdditions enables or disables all the optimisations that the additions setting covers, except
// for any that the user has set individually.
func (d *draft) setAdditions(on bool) {
	options.SplitPlain(&d.Settings)
	d.Settings.NoParallelWrite = !on
	set := func(name string, off *bool) {
		if !d.isSet(name) {
			*off = !on
		}
	}
	if !d.Settings.EqualTerms { // in the matched configuration, additions does not cover batching
		set("batching", &d.Settings.NoBatching)
	} else if !d.isSet("backoff") {
		d.Settings.CandidateBackoff = on
		d.Settings.NoBackoff = !on
	}
	set("reorder-buffer", &d.Settings.NoReorderBuffer)
	set("pipelining", &d.Settings.NoPipelining)
	set("pre-vote", &d.Settings.NoPreVote)
	set("check-quorum", &d.Settings.NoCheckQuorum)
}

// setSessions replaces the scenario's clients with n closed-loop sessions.
func (d *draft) setSessions(n int) {
	if !d.hasLoad(n, 0) {
		d.spreadSessions(n)
	}
	d.noteOldLoad()
}

// totalLoad returns the total number of closed-loop sessions and the total request rate of the
// open-loop clients.
func totalLoad(clients []Load) (sessions int, rate float64) {
	for _, l := range clients {
		switch {
		case l.Calls != nil:
		case l.Sessions > 0:
			sessions += l.Sessions
		default:
			rate += l.Rate
		}
	}
	return sessions, rate
}

// hasLoad reports whether the clients already have the given total sessions and rate. A setting
// that merely restates these totals does not redistribute the load.
func (d *draft) hasLoad(sessions int, rate float64) bool {
	hasSessions, hasRate := totalLoad(d.Clients)
	hasCalls := slices.ContainsFunc(d.Clients, func(l Load) bool { return l.Calls != nil })
	return hasSessions == sessions && hasRate == rate && !hasCalls && d.clientMachines() == len(d.Clients) && !d.legacy.restatingChanges
}

func (d *draft) spreadSessions(n int) {
	think := defaultThinkTime
	hasThinkTime := func(l Load) bool { return l.Sessions > 0 || d.legacy.thinkOnAllLoads && d.isSet("think") }
	if i := slices.IndexFunc(d.Clients, hasThinkTime); i >= 0 {
		think = d.Clients[i].Think
	}
	d.Clients = make([]Load, d.clientMachines())
	for i := range d.Clients {
		d.Clients[i].Think = think
	}
	for session := range n {
		d.Clients[session%len(d.Clients)].Sessions++
	}
}

// setRate replaces the scenario's clients with open-loop clients that have the given total request
// rate.
func (d *draft) setRate(rate float64) {
	if !d.hasLoad(0, rate) {
		d.spreadRate(rate)
	}
	d.noteOldLoad()
}

func (d *draft) spreadRate(rate float64) {
	machines := d.clientMachines()
	d.Clients = slices.Repeat([]Load{{Rate: rate / float64(machines)}}, machines)
}

// defaultThinkTime is the mean time that a closed-loop client waits between a response and its next
// request.
const defaultThinkTime = 20 * time.Millisecond

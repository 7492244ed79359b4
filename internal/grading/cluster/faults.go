package cluster

import (
	"math/rand/v2"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// FaultsEnd is when the last fault of a run ends.
const FaultsEnd = 1500 * time.Millisecond

func ms(n int) time.Duration { return time.Duration(n) * time.Millisecond }

// SlowNetwork makes messages take so long that servers often run for election at the same
// time.
func SlowNetwork(r *rand.Rand, s sim.Span) sim.Fault {
	return sim.SlowNetwork{Span: s, Latency: sim.Uniform(ms(5), ms(20+r.IntN(60)))}
}

// NetFaults disturb the network and stop servers for a while. Servers lose nothing.
var NetFaults = []Fault{
	func(r *rand.Rand, s sim.Span) sim.Fault { return sim.Partition{Span: s, Side: sim.Leader} },
	func(r *rand.Rand, s sim.Span) sim.Fault { return sim.Partition{Span: s, Side: sim.AnyOne} },
	func(r *rand.Rand, s sim.Span) sim.Fault { return sim.Shape{Span: s, Name: sim.RandomHalves} },
	func(r *rand.Rand, s sim.Span) sim.Fault { return sim.Pause{Span: s, Target: sim.Leader} },
	func(r *rand.Rand, s sim.Span) sim.Fault {
		return sim.Disturbance{Span: s, Loss: 0.3, Duplication: 0.2, Reordering: 0.2}
	},
	func(r *rand.Rand, s sim.Span) sim.Fault {
		return sim.Echo{Span: s, Probability: 0.3, Delay: sim.Uniform(ms(1), ms(500))}
	},
	func(r *rand.Rand, s sim.Span) sim.Fault {
		return sim.SlowNetwork{Span: s, Target: sim.AnyOne, Latency: sim.Uniform(0, ms(200))}
	},
	SlowNetwork, SlowNetwork,
	func(r *rand.Rand, s sim.Span) sim.Fault {
		return sim.Downfall{Span: s, By: sim.ByIsolation, After: sim.Uniform(0, ms(10)), Length: sim.Uniform(ms(100), ms(500)), Spared: r.IntN(2)}
	},
}

// LeaderCutOff is a simple plot: the leader is cut off for a while.
func LeaderCutOff(*rand.Rand) sim.Schedule {
	return sim.Schedule{sim.Partition{Span: sim.Between(ms(600), ms(1200)), Side: sim.Leader}}
}

// AllRestart is a simple plot: the leader is cut off for a while, and later all servers restart.
func AllRestart(r *rand.Rand) sim.Schedule {
	return append(LeaderCutOff(r), sim.Crash{Span: sim.Between(ms(1450), FaultsEnd), Target: sim.All})
}

// Messages names the types of messages after which servers crash.
type Messages struct {
	AskVote, Vote string // a server wants to lead, and another supports it
	Stored        string // a server confirms that it has stored entries
}

// restarts crash servers that have just sent a message of some types.
func (m Messages) restarts(r *rand.Rand, s sim.Span) sim.Fault { return m.randomRestart(r, s) }

func (m Messages) randomRestart(r *rand.Rand, s sim.Span) sim.Restart {
	return sim.Restart{
		Span: s, Target: sim.All, Types: [...]string{"", m.Vote, m.Stored, m.AskVote}[r.IntN(4)],
		Probability: 0.3, After: sim.Uniform(0, ms(2)), Length: sim.Uniform(ms(1), ms(10)), Rest: sim.Duration(ms(10 + r.IntN(60))),
	}
}

// Crashes are for servers with a disk.
func (m Messages) Crashes() []Fault {
	return []Fault{
		func(r *rand.Rand, s sim.Span) sim.Fault { return sim.Crash{Span: s, Target: sim.AnyOne} },
		func(r *rand.Rand, s sim.Span) sim.Fault { return sim.Crash{Span: s, Target: sim.All} },
		func(r *rand.Rand, s sim.Span) sim.Fault { return sim.Crash{Span: s, Target: sim.Majority} },
		m.restarts, m.restarts, m.restarts, m.restarts,
		func(r *rand.Rand, s sim.Span) sim.Fault {
			return sim.Downfall{Span: s, By: sim.ByCrash, After: sim.Uniform(0, ms(10)), Length: sim.Uniform(ms(50), ms(300))}
		},
	}
}

// VotesForgotten is a plot with many elections at the same time, and servers that crash right
// after they have voted.
func (m Messages) VotesForgotten(r *rand.Rand) sim.Schedule {
	span := sim.Between(ms(1+r.IntN(200)), FaultsEnd)
	crash := m.randomRestart(r, span)
	crash.Types = [...]string{m.AskVote, m.Vote, m.AskVote + "+" + m.Vote}[r.IntN(3)]
	return sim.Schedule{SlowNetwork(r, span), crash, sim.Downfall{Span: span, By: sim.ByPause, After: sim.Uniform(0, ms(50)), Length: sim.Uniform(ms(100), ms(300))}}
}

// SnapshotsForgotten is a plot with a server that falls behind, and crashes when it catches up.
func (m Messages) SnapshotsForgotten(r *rand.Rand) sim.Schedule {
	back := ms(700 + r.IntN(300))
	server := sim.Machine(node.ID(1 + r.IntN(3)))
	return sim.Schedule{
		sim.Partition{Span: sim.Between(ms(200+r.IntN(100)), back), Side: server},
		sim.Restart{Span: sim.Between(back, FaultsEnd), Target: server, Types: m.Stored, Probability: 0.5, Length: sim.Constant(ms(1)), Rest: sim.Duration(ms(r.IntN(50)))},
	}
}

// LateMessages is a plot in which messages overtake each other, and many arrive only when the
// sender has begun something new.
func LateMessages(r *rand.Rand) sim.Schedule {
	span := sim.Between(ms(1), FaultsEnd)
	return sim.Schedule{
		sim.SlowNetwork{Span: span, Latency: sim.Uniform(0, ms(100+r.IntN(400)))},
		sim.Disturbance{Span: span, Loss: 0.3 * r.Float64()},
	}
}

// Figure8 is a plot that deposes one leader after the other, while clients still reach them.
// Their logs then differ as in Figure 8 of the Raft paper.
func Figure8(r *rand.Rand) sim.Schedule {
	return sim.Schedule{sim.Downfall{
		Span: sim.Between(ms(1), FaultsEnd), By: sim.ByIsolation, After: sim.Uniform(ms(r.IntN(20)), ms(20+r.IntN(60))), Length: sim.Uniform(ms(100), ms(400)),
	}}
}

// LeadersDeposed is a plot that cuts leaders off from the other servers, but not from clients.
func LeadersDeposed(r *rand.Rand) sim.Schedule {
	return sim.Schedule{sim.Downfall{
		Span: sim.Between(ms(1), FaultsEnd), By: sim.ByIsolation, After: sim.Uniform(0, ms(200)), Length: sim.Uniform(ms(200), ms(700)),
		Direction: [...]sim.Direction{sim.BothWays, sim.BothWays, sim.Inward}[r.IntN(3)],
	}}
}

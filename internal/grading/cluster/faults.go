package cluster

import (
	"math/rand/v2"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// FaultsEnd is the simulated time by which the faults in a run have ended.
const FaultsEnd = 1500 * time.Millisecond

func ms(n int) time.Duration { return time.Duration(n) * time.Millisecond }

// SlowNetwork is a [Fault] that delays messages so much that servers often start competing
// elections.
func SlowNetwork(r *rand.Rand, s sim.Span) sim.Fault {
	return sim.SlowNetwork{Span: s, Latency: sim.Uniform(ms(5), ms(20+r.IntN(60)))}
}

// NetFaults lists faults that disrupt the network or pause servers. None of them loses server
// state.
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

// LeaderCutOff is a simple [Plot] that temporarily isolates the leader.
func LeaderCutOff(*rand.Rand) sim.Schedule {
	return sim.Schedule{sim.Partition{Span: sim.Between(ms(600), ms(1200)), Side: sim.Leader}}
}

// AllRestart is a simple [Plot] that temporarily isolates the leader and later restarts every
// server.
func AllRestart(r *rand.Rand) sim.Schedule {
	return append(LeaderCutOff(r), sim.Crash{Span: sim.Between(ms(1450), FaultsEnd), Target: sim.All})
}

// Messages names the message types after which a fault may crash the sender.
type Messages struct {
	AskVote, Vote string // a candidate's vote request, and the response
	Stored        string // an acknowledgement of stored entries
}

// restarts is a Fault that restarts servers just after they send a message of a randomly chosen
// type.
func (m Messages) restarts(r *rand.Rand, s sim.Span) sim.Fault { return m.randomRestart(r, s) }

func (m Messages) randomRestart(r *rand.Rand, s sim.Span) sim.Restart {
	return sim.Restart{
		Span: s, Target: sim.All, Types: [...]string{"", m.Vote, m.Stored, m.AskVote}[r.IntN(4)],
		Probability: 0.3, After: sim.Uniform(0, ms(2)), Length: sim.Uniform(ms(1), ms(10)), Rest: sim.Duration(ms(10 + r.IntN(60))),
	}
}

// Crashes returns crash and restart faults, for stages in which servers persist their state.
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

// VotesForgotten is a [Plot] that causes many competing elections and crashes servers immediately
// after they vote.
func (m Messages) VotesForgotten(r *rand.Rand) sim.Schedule {
	span := sim.Between(ms(1+r.IntN(200)), FaultsEnd)
	crash := m.randomRestart(r, span)
	crash.Types = [...]string{m.AskVote, m.Vote, m.AskVote + "+" + m.Vote}[r.IntN(3)]
	return sim.Schedule{SlowNetwork(r, span), crash, sim.Downfall{Span: span, By: sim.ByPause, After: sim.Uniform(0, ms(50)), Length: sim.Uniform(ms(100), ms(300))}}
}

// SnapshotsForgotten is a [Plot] in which a server falls behind and then crashes while it is
// catching up.
func (m Messages) SnapshotsForgotten(r *rand.Rand) sim.Schedule {
	back := ms(700 + r.IntN(300))
	server := sim.Machine(node.ID(1 + r.IntN(3)))
	return sim.Schedule{
		sim.Partition{Span: sim.Between(ms(200+r.IntN(100)), back), Side: server},
		sim.Restart{Span: sim.Between(back, FaultsEnd), Target: server, Types: m.Stored, Probability: 0.5, Length: sim.Constant(ms(1)), Rest: sim.Duration(ms(r.IntN(50)))},
	}
}

// LateMessages is a [Plot] that reorders messages, and delays many of them until the sender has
// moved on to a new request.
func LateMessages(r *rand.Rand) sim.Schedule {
	span := sim.Between(ms(1), FaultsEnd)
	return sim.Schedule{
		sim.SlowNetwork{Span: span, Latency: sim.Uniform(0, ms(100+r.IntN(400)))},
		sim.Disturbance{Span: span, Loss: 0.3 * r.Float64()},
	}
}

// Figure8 is a [Plot] that deposes successive leaders while clients can still reach them, so that
// their logs diverge as in Figure 8 of the Raft paper.
func Figure8(r *rand.Rand) sim.Schedule {
	return sim.Schedule{sim.Downfall{
		Span: sim.Between(ms(1), FaultsEnd), By: sim.ByIsolation, After: sim.Uniform(ms(r.IntN(20)), ms(20+r.IntN(60))), Length: sim.Uniform(ms(100), ms(400)),
	}}
}

// LeadersDeposed is a [Plot] that isolates leaders from the other servers, but not from clients.
func LeadersDeposed(r *rand.Rand) sim.Schedule {
	return sim.Schedule{sim.Downfall{
		Span: sim.Between(ms(1), FaultsEnd), By: sim.ByIsolation, After: sim.Uniform(0, ms(200)), Length: sim.Uniform(ms(200), ms(700)),
		Direction: [...]sim.Direction{sim.BothWays, sim.BothWays, sim.Inward}[r.IntN(3)],
	}}
}

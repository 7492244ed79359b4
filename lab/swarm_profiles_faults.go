package lab

import (
	"math/rand/v2"
	"strings"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// forFirstPhase adapts faults that last for the whole first phase to the table of profiles.
func forFirstPhase(faults func(span sim.Span) sim.Schedule) func(Swarm, uint64, time.Duration) sim.Schedule {
	return func(_ Swarm, _ uint64, phase time.Duration) sim.Schedule {
		return faults(sim.Between(time.Microsecond, phase))
	}
}

// shortTerms makes each new leader fail at once, or when its first messages may just have
// arrived. Its messages are then lost, and some leaders crash. This lasts long enough for
// another election, but not so long that clients give up.
func shortTerms(span sim.Span) sim.Schedule {
	const ms = time.Millisecond
	soon, length := sim.Uniform(10*ms, 100*ms), sim.Uniform(200*ms, 900*ms)
	return sim.Schedule{
		sim.Downfall{Span: span, By: sim.ByIsolation, Direction: sim.Outward, After: sim.Mixture(sim.Constant(0), 0.5, soon), Length: length},
		sim.Downfall{Span: span, By: sim.ByCrash, After: sim.Mixture(sim.Constant(time.Hour), 0.4, soon), Length: length},
	}
}

// forgottenVotes delays requests for votes, and restarts servers that have voted.
func forgottenVotes(span sim.Span) sim.Schedule {
	const ms = time.Millisecond
	return sim.Schedule{
		sim.Filter{Span: span, Types: messagesFor(node.AskVote), Delay: sim.Uniform(0, 100*ms)},
		sim.Restart{
			Span: span, Target: sim.All, Types: messagesFor(node.Vote), Probability: 0.5,
			After: sim.Uniform(0, 2*ms), Length: sim.Uniform(ms, 10*ms), Rest: sim.Duration(10 * ms),
		},
		sim.Downfall{Span: span, By: sim.ByIsolation, Direction: sim.Outward, Length: sim.Uniform(200*ms, 500*ms)},
	}
}

// lateAnswers delays some answers to leaders by up to a second, while leaders fail.
func lateAnswers(span sim.Span) sim.Schedule {
	const ms = time.Millisecond
	return sim.Schedule{
		sim.Filter{Span: span, Types: messagesFor(node.Replicated), Delay: sim.Mixture(sim.Constant(0), 0.5, sim.Uniform(100*ms, time.Second))},
		sim.Downfall{Span: span, By: sim.ByIsolation, Spared: 1, After: sim.Uniform(0, 100*ms), Length: sim.Uniform(100*ms, 500*ms)},
		sim.Downfall{Span: span, By: sim.ByCrash, After: sim.Mixture(sim.Constant(time.Hour), 0.5, sim.Uniform(0, 100*ms)), Length: sim.Uniform(10*ms, 100*ms)},
	}
}

// afterAnswers crashes servers that have just answered a client, while many messages between
// servers are lost or late.
func afterAnswers(span sim.Span) sim.Schedule {
	const ms = time.Millisecond
	return sim.Schedule{
		sim.Filter{Span: span, Types: messagesFor(node.Replicate), Drop: 0.3, Delay: sim.Mixture(sim.Constant(0), 0.3, sim.Uniform(10*ms, 200*ms))},
		sim.Filter{Span: span, Types: messagesFor(node.Replicated), Delay: sim.Mixture(sim.Constant(0), 0.3, sim.Uniform(50*ms, 500*ms))},
		sim.Restart{
			Span: span, Target: sim.All, Types: "Reply", Probability: 0.1,
			Length: sim.Uniform(ms, 20*ms), Rest: sim.Duration(200 * ms),
		},
	}
}

// delayedToFirstServer delays most messages between servers to the first one, those of new leaders the longest.
func delayedToFirstServer(span sim.Span) (schedule sim.Schedule) {
	const ms = time.Millisecond
	late := func(types string, delay sim.Distribution) {
		schedule = append(schedule, sim.Filter{Span: span, Types: types, To: sim.Machine(1), Delay: delay})
	}
	for _, p := range []node.Purpose{node.AskVote, node.Replicate, node.Commit} {
		late(messagesFor(p), sim.Uniform(50*ms, 100*ms))
	}
	for _, p := range []node.Purpose{node.Replicated, node.Alive} {
		late(messagesFor(p), sim.Uniform(10*ms, 50*ms))
	}
	return schedule
}

// turnover cuts each leader off from all servers but one, and later from all.
func turnover(span sim.Span) sim.Schedule {
	const ms = time.Millisecond
	soon := sim.Mixture(sim.Uniform(0, 10*ms), 0.5, sim.Uniform(0, 200*ms))
	length := sim.Uniform(300*ms, 900*ms)
	return sim.Schedule{
		sim.Downfall{Span: span, By: sim.ByIsolation, Spared: 1, After: soon, Length: length},
		sim.Downfall{Span: span, By: sim.ByIsolation, After: sim.Uniform(400*ms, 1200*ms), Length: length},
	}
}

// holes drops most of the messages that fill slots, for a while.
func holes(_ Swarm, seed uint64, phase time.Duration) sim.Schedule {
	const ms = time.Millisecond
	lose := func(name, types string, often Often) Nemesis {
		return Repeat(name, often, 0, func(r *rand.Rand, span sim.Span) sim.Fault {
			return sim.Filter{Span: span, Types: types, Drop: pick(r, 0.3, 0.6, 0.9)}
		})
	}
	catchUp := sortedTypes(messagesFor(node.CatchUp)) // saved runs have them in this order
	return Compose(
		lose("holes", messagesFor(node.Replicate), Often{150 * ms, 150 * ms}),
		lose("holes stay", strings.Join(catchUp, "+"), Often{300 * ms, 500 * ms}),
	)(seed, phase)
}

package lab

import (
	"math/rand/v2"

	"quorumlab/lab/internal/swarm"
	"quorumlab/sim"
)

// QueueKind is what clients use: a queue, a log, or both through an exchange.
type QueueKind = swarm.QueueKind

// The kinds. The empty one is a queue.
const (
	KindQueue    = swarm.KindQueue
	KindLog      = swarm.KindLog
	KindExchange = swarm.KindExchange
)

// QueueContract is a queue's contract by name.
type QueueContract = swarm.QueueContract

// The contracts. The empty one is at least once.
const (
	ContractAtLeastOnce     = swarm.ContractAtLeastOnce
	ContractAtMostOnce      = swarm.ContractAtMostOnce
	ContractEffectivelyOnce = swarm.ContractEffectivelyOnce
)

// ExchangeKind is the type of an exchange by name.
type ExchangeKind = swarm.ExchangeKind

// The types. The empty one is direct.
const (
	ExchangeDirect = swarm.ExchangeDirect
	ExchangeFanout = swarm.ExchangeFanout
	ExchangeTopic  = swarm.ExchangeTopic
	ExchangeMQTT   = swarm.ExchangeMQTT
)

// DrawQueueSwarm draws a configuration from a seed. Each field has its own random numbers.
func DrawQueueSwarm(seed uint64) QueueSwarm {
	return swarm.DrawQueueSwarm(seed)
}

// Nemesis draws a schedule of faults from a seed. All of them begin before the given time. The
// schedule can be printed, edited and replayed without the nemesis.
//
// It is a func(seed uint64, until time.Duration) sim.Schedule. Its method Faults(until) turns it into the Faults of a
// [Scenario].
type Nemesis = swarm.Nemesis

// Compose combines several nemeses.
func Compose(all ...Nemesis) Nemesis {
	return swarm.Compose(all...)
}

// Often says how often a fault happens, and how long it lasts. Intervals and lengths are
// exponentially distributed. The zero value means never. As text it is "off", or the two means,
// such as "2s/500ms". Its fields are these means, Every and For.
type Often = swarm.Often

// Repeat returns a nemesis that repeats one kind of fault. With the probability lingering, a
// fault never ends. Each name has its own random numbers, so removing one nemesis doesn't change
// the others.
func Repeat(name string, often Often, lingering float64, fault func(r *rand.Rand, span sim.Span) sim.Fault) Nemesis {
	return swarm.Repeat(name, often, lingering, fault)
}

// DrawSwarm returns the random configuration of a seed.
func DrawSwarm(seed uint64) Swarm {
	return swarm.DrawSwarm(seed)
}

// Theme names a profile of the swarm: settings and faults that some bugs need together. Random
// fields seldom combine in that way. For example, a stale read under a lease needs clocks that
// differ as much as allowed, a leader that is cut off, and a client that asks it at that time.
type Theme = swarm.Theme

// The profiles. docs/reference/swarm.md gives the reason for each.
const (
	NoTheme   = swarm.NoTheme
	Leases    = swarm.Leases
	Syncs     = swarm.Syncs
	Elections = swarm.Elections
	Reigns    = swarm.Reigns
	Busy      = swarm.Busy
	Members   = swarm.Members
	Damage    = swarm.Damage
	Holes     = swarm.Holes
	Stops     = swarm.Stops
	Deaf      = swarm.Deaf
	Deposed   = swarm.Deposed
	Votes     = swarm.Votes
	Turnover  = swarm.Turnover
	Late      = swarm.Late
	Survey    = swarm.Survey
	Answered  = swarm.Answered
	Forgotten = swarm.Forgotten
	Stale     = swarm.Stale
	Overlap   = swarm.Overlap
	Migration = swarm.Migration
)

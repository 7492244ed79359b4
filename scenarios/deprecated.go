package scenarios

// This file keeps the names from the first release working. They now live in packages lab and
// report.

import (
	"context"
	"html/template"
	"io"
	"math/rand/v2"
	"testing"

	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/plots"
	"quorumlab/report"
	"quorumlab/sim"
)

// Deprecated: use the types with the same names in package [lab] or [report].
type (
	Batch           = lab.Batch
	Budget          = lab.Budget
	Call            = lab.Call
	Changes         = lab.Changes
	Class           = lab.Class
	Comparison      = report.Comparison
	ExchangeKind    = lab.ExchangeKind
	Follower        = lab.Follower
	Hunted          = lab.Hunted
	Invariants      = lab.Invariants
	Invocation      = lab.Invocation
	Judge           = lab.Judge
	LatencyMs       = lab.LatencyMs
	Leadership      = lab.Leadership
	Length          = lab.Length
	Load            = lab.Load
	MessageCounts   = lab.MessageCounts
	Messaging       = lab.Messaging
	Nemesis         = lab.Nemesis
	Often           = lab.Often
	Operation       = lab.Operation
	OperationCounts = lab.OperationCounts
	Operations      = lab.Operations
	Operator        = lab.Operator
	PageFrame       = report.PageFrame
	Pair            = report.Pair
	Protocol        = lab.Protocol
	Publisher       = lab.Publisher
	QueueContract   = lab.QueueContract
	QueueKind       = lab.QueueKind
	QueueSwarm      = lab.QueueSwarm
	Reads           = lab.Reads
	Receiver        = lab.Receiver
	Replay          = lab.Replay
	Result          = lab.Result
	Role            = lab.Role
	Scenario        = lab.Scenario
	Script          = lab.Script
	Settings        = lab.Settings
	Shrinking       = lab.Shrinking
	Summary         = lab.Summary
	Swarm           = lab.Swarm
	Sweep           = lab.Sweep
	T               = lab.T
	Theme           = lab.Theme
	Walker          = lab.Walker
	Window          = lab.Window
	Workload        = lab.Workload
)

// Deprecated: use the constants with the same names in package [lab].
const (
	Busy                    = lab.Busy
	ContractAtLeastOnce     = lab.ContractAtLeastOnce
	ContractAtMostOnce      = lab.ContractAtMostOnce
	ContractEffectivelyOnce = lab.ContractEffectivelyOnce
	Damage                  = lab.Damage
	Deaf                    = lab.Deaf
	DefaultSettle           = lab.DefaultSettle
	Deposed                 = lab.Deposed
	Determinism             = lab.Determinism
	Elections               = lab.Elections
	EnoughRuns              = lab.EnoughRuns
	ExchangeDirect          = lab.ExchangeDirect
	ExchangeFanout          = lab.ExchangeFanout
	ExchangeMQTT            = lab.ExchangeMQTT
	ExchangeTopic           = lab.ExchangeTopic
	Holes                   = lab.Holes
	Inside                  = lab.Inside
	KindExchange            = lab.KindExchange
	KindLog                 = lab.KindLog
	KindQueue               = lab.KindQueue
	Leases                  = lab.Leases
	Live                    = lab.Live
	Members                 = lab.Members
	NoTheme                 = lab.NoTheme
	Outside                 = lab.Outside
	ReadLease               = lab.ReadLease
	ReadLog                 = lab.ReadLog
	ReadQuorum              = lab.ReadQuorum
	Reigns                  = lab.Reigns
	RightAnswer             = lab.RightAnswer
	StateEquality           = lab.StateEquality
	Stops                   = lab.Stops
	Syncs                   = lab.Syncs
)

// Deprecated: use the variables with the same names in package [lab].
var (
	Alone         = lab.Alone
	Backup        = lab.Backup
	DefaultBudget = lab.DefaultBudget
	InSync        = lab.InSync
	MQTT          = lab.MQTT
	Paxos         = lab.Paxos
	Raft          = lab.Raft
	Synod         = lab.Synod
)

// Deprecated: use [lab.ByName].
func ByName(name string) (Scenario, error) { return lab.ByName(name) }

// Deprecated: use [lab.Catalogue].
func Catalogue() []Scenario { return lab.Catalogue() }

// Deprecated: use [report.Compare].
func Compare(chosen []Scenario, seed uint64, workers int, dir string, progress func(done int, all int)) (*Comparison, error) {
	return report.Compare(chosen, seed, workers, dir, progress)
}

// Deprecated: use [lab.Compose].
func Compose(all ...Nemesis) Nemesis { return lab.Compose(all...) }

// Deprecated: use [lab.CounterWorkload].
func CounterWorkload() Workload { return lab.CounterWorkload() }

// Deprecated: use [lab.DrawQueueSwarm].
func DrawQueueSwarm(seed uint64) QueueSwarm { return lab.DrawQueueSwarm(seed) }

// Deprecated: use [lab.DrawSwarm].
func DrawSwarm(seed uint64) Swarm { return lab.DrawSwarm(seed) }

// Deprecated: use [report.DrawViolation].
func DrawViolation(h linearizability.History, of linearizability.Report, annotations []linearizability.Annotation) *plots.Figure {
	return report.DrawViolation(h, of, annotations)
}

// Deprecated: use [report.Frame].
func Frame() PageFrame { return report.Frame() }

// Deprecated: use [lab.Hunt].
func Hunt(ctx context.Context, s Scenario, protocols []Protocol, first uint64, budget Budget, wanted func(Class) bool) Hunted {
	return lab.Hunt(ctx, s, protocols, first, budget, wanted)
}

// Deprecated: use [lab.HuntWatched].
func HuntWatched(ctx context.Context, s Scenario, protocols []Protocol, first uint64, budget Budget, wanted func(Class) bool, progress func(Hunted)) Hunted {
	return lab.HuntWatched(ctx, s, protocols, first, budget, wanted, progress)
}

// Deprecated: use [report.Inline].
func Inline(svg []byte) template.URL { return report.Inline(svg) }

// Deprecated: use [lab.KeyValueWorkload].
func KeyValueWorkload(keys int, compareAndSet bool) Workload {
	return lab.KeyValueWorkload(keys, compareAndSet)
}

// Deprecated: use [lab.Measure].
func Measure(s Scenario, p Protocol, seed uint64, prepare func(w *sim.World)) (*Result, error) {
	return lab.Measure(s, p, seed, prepare)
}

// Deprecated: use [lab.NewScript].
func NewScript(t T, p Protocol, servers int) *Script { return lab.NewScript(t, p, servers) }

// Deprecated: use [lab.ProtocolByName].
func ProtocolByName(name string) (Protocol, error) { return lab.ProtocolByName(name) }

// Deprecated: use [lab.Protocols].
func Protocols() []Protocol { return lab.Protocols() }

// Deprecated: use [lab.Prove].
func Prove(s Scenario, p Protocol, seed uint64) error { return lab.Prove(s, p, seed) }

// Deprecated: use [lab.QueueSwarmScenario].
func QueueSwarmScenario(set map[string]string) (Scenario, error) { return lab.QueueSwarmScenario(set) }

// Deprecated: use [lab.ReadReplay].
func ReadReplay(r io.Reader) (Replay, error) { return lab.ReadReplay(r) }

// Deprecated: use [lab.ReadReplayFile].
func ReadReplayFile(path string) (Replay, error) { return lab.ReadReplayFile(path) }

// Deprecated: use [lab.Repeat].
func Repeat(name string, often Often, lingering float64, fault func(r *rand.Rand, span sim.Span) sim.Fault) Nemesis {
	return lab.Repeat(name, often, lingering, fault)
}

// Deprecated: use [lab.Run].
func Run(s Scenario, p Protocol, seed uint64) *Result { return lab.Run(s, p, seed) }

// Deprecated: use [lab.RunBatch].
func RunBatch(ctx context.Context, s Scenario, p Protocol, b Batch, progress func(*Sweep)) (*Sweep, error) {
	return lab.RunBatch(ctx, s, p, b, progress)
}

// Deprecated: use [lab.RunSeeds].
func RunSeeds(ctx context.Context, s Scenario, p Protocol, first uint64, count int, progress func(*Sweep)) *Sweep {
	return lab.RunSeeds(ctx, s, p, first, count, progress)
}

// Deprecated: use [lab.ServiceScenarios].
func ServiceScenarios() []Scenario { return lab.ServiceScenarios() }

// Deprecated: use [lab.Services].
func Services() []Protocol { return lab.Services() }

// Deprecated: use [lab.Shrink].
func Shrink(ctx context.Context, f Replay, base Scenario, p Protocol, budget Budget, progress func(Shrinking)) (Replay, Shrinking, error) {
	return lab.Shrink(ctx, f, base, p, budget, progress)
}

// Deprecated: use [lab.SpaceTime].
func SpaceTime(events []sim.Event) string { return lab.SpaceTime(events) }

// Deprecated: use [lab.SwarmScenario].
func SwarmScenario(set map[string]string) (Scenario, error) { return lab.SwarmScenario(set) }

// Deprecated: use [lab.Test].
func Test(t *testing.T, s Scenario) { lab.Test(t, s) }

package maelstrom

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorumlab/internal/text/names"
	"quorumlab/transactions"
)

// Options holds the flags of the "maelstrom test" command. Start from the value returned by
// [Defaults].
type Options struct {
	Workload          string
	Bin               string
	Args              []string
	Nodes             []string
	Concurrency       string  // number of clients, or a multiple of the node count such as "2n"
	TimeLimit         float64 // seconds
	Rate              float64
	Latency           float64 // milliseconds
	LatencyDist       string
	Nemesis           []string
	NemesisInterval   float64 // seconds
	Topology          string
	Availability      string // empty, "total", or a fraction
	ConsistencyModels []string
	KeyCount          int
	MaxTxnLength      int
	MaxWritesPerKey   int

	// Log receives the output enabled by LogStderr, LogNetSend and LogNetRecv. Only the first seed
	// is logged.
	Log                               io.Writer
	LogStderr, LogNetSend, LogNetRecv bool

	Seed     uint64
	Seeds    int
	Schedule string // path of a fault schedule to inject, or empty
	Replay   string // path of a shrunk run to replay, or empty
	RealTime bool
	Shrink   time.Duration // time limit for shrinking a failure
	// StepLimit is the CPU time after which a node that has not blocked is assumed to be in an
	// infinite loop.
	StepLimit time.Duration
	Out       string // output directory; if empty, no files are written
	// Command returns the command line that repeats this test, with additional flags such as --seed
	// or --replay.
	Command func(flags ...string) string
	// Working displays the current activity until done is called. The details may change in the
	// meantime.
	Working func(what string, details ...fmt.Stringer) (done func())

	// delay postpones all operations and faults to allow for nodes that start slowly.
	delay time.Duration
	// onlyStarts ends the run as soon as all nodes have started.
	onlyStarts bool
}

// Defaults returns the default options. Options that also exist in Maelstrom have the same defaults
// as there.
func Defaults() Options {
	return Options{
		Workload: "lin-kv", Nodes: []string{"n1", "n2", "n3", "n4", "n5"}, Concurrency: "1n", TimeLimit: 60, Rate: 5,
		LatencyDist: "constant", NemesisInterval: 10, Topology: "grid", ConsistencyModels: []string{"strict-serializable"},
		KeyCount: 10, MaxTxnLength: 4, MaxWritesPerKey: 16,
		Seed: 1, Seeds: 1, Shrink: 20 * time.Second, StepLimit: 10 * time.Second,
		Log: io.Discard, Command: func(...string) string { return "" }, Working: func(string, ...fmt.Stringer) func() { return func() {} },
	}
}

// Limits on the size of a test. They are far above anything in the Maelstrom guide or the Gossip
// Glomers challenges.
const (
	maxNodes      = 100
	maxClients    = 500
	maxOperations = 1_000_000
	maxFaults     = 10_000
)

// NodeNames returns the names n0, n1, ... for the --node-count flag. It returns an error if count
// is out of range.
func NodeNames(count int) ([]string, error) {
	if err := between("node-count", count, 1, maxNodes); err != nil {
		return nil, err
	}
	nodes := make([]string, count)
	for i := range nodes {
		nodes[i] = fmt.Sprint("n", i)
	}
	return nodes, nil
}

// Workloads returns the valid values of the --workload flag.
func Workloads() []string { return slices.Sorted(maps.Keys(workloads)) }

// Nemeses returns the valid values of the --nemesis flag.
func Nemeses() []string { return slices.Sorted(maps.Keys(nemeses)) }

// Topologies returns the valid values of the --topology flag.
func Topologies() []string { return slices.Sorted(maps.Keys(topologies)) }

func (o *Options) validate() error {
	err := cmp.Or(
		oneOf("workload", Workloads(), o.Workload),
		oneOf("nemesis", Nemeses(), o.Nemesis...),
		oneOf("topology", Topologies(), o.Topology),
		oneOf("latency-dist", []string{"constant", "exponential", "uniform"}, o.LatencyDist),
		between("time-limit", o.TimeLimit, 0.5, 3600),
		between("rate", o.Rate, 0, 100_000),
		between("latency", o.Latency, 0, 60_000),
		between("nemesis-interval", o.NemesisInterval, 0.01, 3600),
		between("key-count", o.KeyCount, 1, 1000),
		between("max-txn-length", o.MaxTxnLength, 1, 1000),
		between("max-writes-per-key", o.MaxWritesPerKey, 1, math.MaxInt),
		between("seeds", o.Seeds, 1, 1_000_000),
		o.validateNodes(),
	)
	for _, model := range o.ConsistencyModels {
		if _, unknown := transactions.ParseLevel(model); unknown != nil {
			err = cmp.Or(err, fmt.Errorf("--consistency-models: %w", unknown))
		}
	}
	switch clients, available := o.clients(), o.availability(); {
	case err != nil:
		return err
	case len(o.ConsistencyModels) == 0:
		return errors.New("--consistency-models: empty value; want a model such as read-committed")
	case clients < 1 || clients > maxClients:
		return fmt.Errorf("--concurrency: invalid value %q; want 1 to %d clients, such as 10 or 2n", o.Concurrency, maxClients)
	case !(available >= 0 && available <= 1):
		return fmt.Errorf("--availability: invalid value %q; want total, or a fraction between 0 and 1", o.Availability)
	case o.Rate*o.TimeLimit > maxOperations:
		return fmt.Errorf("--rate: %g requests per second for %g seconds exceeds the limit of %d operations; lower --rate or --time-limit", o.Rate, o.TimeLimit, maxOperations)
	case float64(len(o.Nemesis))*o.TimeLimit/o.NemesisInterval > maxFaults:
		return fmt.Errorf("--nemesis-interval: %g would generate more than %d faults; use a longer interval", o.NemesisInterval, maxFaults)
	case o.Shrink < 0:
		return fmt.Errorf("--shrink: invalid value %v; want a positive duration, or 0s to disable shrinking", o.Shrink)
	case o.StepLimit <= 0:
		return fmt.Errorf("--cpu-limit: invalid value %v; want a positive duration", o.StepLimit)
	case o.Replay != "" && o.Seeds > 1:
		return errors.New("--replay: cannot be combined with --seeds or --test-count, because a replay file contains a single run")
	}
	return nil
}

func (o *Options) validateNodes() error {
	for i, name := range o.Nodes {
		_, isClient := clientNumber(name)
		isFileName := name != "" && !strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`"/\:*?<>|&`, r) })
		if isClient || !isFileName || slices.Contains(serviceNames, name) || slices.Contains(o.Nodes[:i], name) {
			return fmt.Errorf("--nodes: invalid node name %q; want distinct names such as n1,n2,n3", name)
		}
	}
	return between("nodes", len(o.Nodes), 1, maxNodes)
}

func oneOf(flag string, known []string, values ...string) error {
	for _, value := range values {
		if !slices.Contains(known, value) {
			return fmt.Errorf("--%s: unknown value %q; %s", flag, value, names.Suggest(value, known))
		}
	}
	return nil
}

func between[T int | float64](flag string, value, low, high T) error {
	if value >= low && value <= high {
		return nil
	}
	return fmt.Errorf("--%s: invalid value %v; want %v to %v", flag, value, low, high)
}

// clients returns the number of clients, or zero if Concurrency is invalid.
func (o *Options) clients() int {
	digits, each := strings.CutSuffix(o.Concurrency, "n")
	n, err := strconv.ParseInt(digits, 10, 16)
	if err != nil {
		return 0
	}
	if each {
		return int(n) * len(o.Nodes)
	}
	return int(n)
}

// availability returns the fraction of operations that must succeed, or -1 if Availability is
// invalid.
func (o *Options) availability() float64 {
	if o.Availability == "total" {
		return 1
	}
	fraction, err := strconv.ParseFloat(cmp.Or(o.Availability, "0"), 64)
	if err != nil {
		return -1
	}
	return fraction
}

func (o *Options) latency() time.Duration { return seconds(o.Latency / 1000) }

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

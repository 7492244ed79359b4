// Package testflags defines the flags that package lab adds to a test binary: -seed,
// -seeds, -for, -schedule, -results, -shrink and -debug. Their full names are -quorumlab.seed, and so on. The short
// names are only added if the package under test doesn't define them.
package testflags

import (
	"cmp"
	"flag"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// The values of the flags.
var (
	Seed     uint64
	Seeds    int
	Schedule string
	Results  string
	For      time.Duration
	Shrink   = true
	Debug    string
)

const prefix = "quorumlab."

func init() {
	if !testing.Testing() {
		return // a command has its own flags
	}
	flag.Uint64Var(&Seed, prefix+"seed", 0, "first `seed` to run; without -seeds the only one")
	flag.IntVar(&Seeds, prefix+"seeds", 0, "`number` of seeds to run of each scenario (default: what the test says; fewer with -short)")
	flag.DurationVar(&For, prefix+"for", 0, "run further seeds of each scenario for this `time`, such as 10m; add -timeout 0")
	flag.StringVar(&Schedule, prefix+"schedule", "", "`file` with a fault schedule, or with a whole run to replay, instead of random faults")
	flag.StringVar(&Results, prefix+"results", "", "`file` to which the summary of each seed is added, for quorumlab merge")
	flag.BoolVar(&Shrink, prefix+"shrink", true, "shrink a failing run")
	flag.StringVar(&Debug, prefix+"debug", "", "`machine` of package programs that waits for a debugger, such as db2 or S1@3.5s")

	// The package under test defines its flags after this function and before flag.Parse.
	// So the short names are added by a flag that flag.Parse reads first.
	const short = prefix + "short"
	flag.BoolFunc(short, "add the short names: -seed for -quorumlab.seed, and so on", func(string) error {
		os.Args = slices.DeleteFunc(slices.Clone(os.Args), func(a string) bool { return a == "-"+short })
		addShortNames()
		return nil
	})
	if len(os.Args) == 1 || strings.HasPrefix(os.Args[1], "-") { // otherwise go test didn't start it
		os.Args = slices.Insert(slices.Clone(os.Args), 1, "-"+short)
	}
}

func addShortNames() {
	for _, name := range []string{"seed", "seeds", "for", "schedule", "results", "shrink", "debug"} {
		if flag.Lookup(name) == nil {
			full := flag.Lookup(prefix + name)
			flag.Var(full.Value, name, full.Usage)
		}
	}
}

// Given reports whether go test was called with one of these flags, by its short or
// full name.
func Given(name string) bool {
	found := false
	flag.Visit(func(f *flag.Flag) { found = found || f.Value == flag.Lookup(prefix+name).Value })
	return found
}

// maxSeeds limits -seeds, because each seed is a subtest and takes memory. The command
// quorumlab has no such limit.
const maxSeeds = 100_000

// Chosen returns the seeds selected by -seed and -seeds. The default is count seeds
// from 1 on.
func Chosen(count int) ([]uint64, error) {
	first := uint64(1)
	if Given("seed") {
		first, count = Seed, 1
	}
	if Seeds < 0 || Seeds > maxSeeds {
		return nil, fmt.Errorf("-seeds: %d is not between 1 and %d", Seeds, maxSeeds)
	}
	count = max(0, cmp.Or(Seeds, count))
	if count > 0 && uint64(count-1) > math.MaxUint64-first {
		return nil, fmt.Errorf("-seed: %d is too large for %d seeds", first, count)
	}
	all := make([]uint64, count)
	for i := range all {
		all[i] = first + uint64(i)
	}
	return all, nil
}

// Name returns how to type one of these flags.
func Name(name string) string {
	full, short := flag.Lookup(prefix+name), flag.Lookup(name)
	if full != nil && short != nil && short.Value != full.Value {
		return "-" + full.Name
	}
	return "-" + name
}

// Artifacts reports whether go test was called with -artifacts.
func Artifacts() bool { return valueOf("test.artifacts") == "true" }

// Slow reports whether the slow checks run too. .ci/run asks for them.
func Slow() bool { return os.Getenv("QUORUMLAB_SLOW") != "" }

// OnlySlow skips a test unless the slow checks run.
func OnlySlow(t testing.TB) {
	t.Helper()
	if !Slow() {
		t.Skip("only with QUORUMLAB_SLOW=1")
	}
}

// OnlyNightly skips a test that takes too long for every change. .ci/run --all asks for these tests.
func OnlyNightly(t testing.TB) {
	t.Helper()
	if os.Getenv("QUORUMLAB_SLOW") != "all" {
		t.Skip("only with QUORUMLAB_SLOW=all")
	}
}

// Amount returns how much a test tries: by default, and among the slow checks.
func Amount[T any](normal, slow T) T {
	if Slow() {
		return slow
	}
	return normal
}

// SlowAmount returns how much a slow test tries: for every change, and at night.
func SlowAmount[T any](normal, nightly T) T {
	if os.Getenv("QUORUMLAB_SLOW") == "all" {
		return nightly
	}
	return normal
}

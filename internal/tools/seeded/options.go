// Package seeded runs the existing tests of any Go package in virtual time, from a seed. It does the work
// of quorumlab test.
//
// [Test] builds the test binary with the overlay of package toolchain (build.go), and starts one process for
// each test and seed (run.go). The whole process runs in a testing/synctest bubble (added/testing.go.txt).
// Its runtime reports in marked lines of the output (output.go). Failures are grouped by cause (cause.go), and
// one of each is run again and shrunk (shrink.go, blame.go).
// [Merge] puts the reports of several machines together (part.go).
// Each of them saves its runs in a file (part_file.go), from which it can continue (resume.go).
package seeded

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorumlab/internal/system/shard"
)

// Options says which tests run, and how. Errors name the fields as flags.
type Options struct {
	Packages  []string // folders or patterns of the go command; none means the current folder
	Run, Skip string   // as for go test
	Short     bool
	Parallel  int      // subtests that may run at once
	Arguments []string // for the test binary
	Leaks     bool     // a test fails if one of its goroutines is stuck after it

	Race bool
	Tags string
	Exec string // a program that runs the test binary, with its arguments
	// Portable builds as for macOS and Windows, where only the runtime is changed.
	Portable bool

	Seed     uint64
	Seeds    int
	Shard    shard.Shard
	Switches string // empty for those of the seed, "none", or IDs with commas

	Timeout     time.Duration // of virtual time
	RealTimeout time.Duration
	Shrink      int // runs for each cause
	FailFast    bool
	AllOutput   bool // of one seed of each test; otherwise the text has only the end of the output of failures
	Workers     int  // zero means one for each core

	// Command returns the command line that runs one seed of a test, with more flags.
	Command func(pkg, run string, seed uint64, flags ...string) string
	// Progress, if set, hears what is being done. The goroutines that call it take turns.
	Progress func(what string, done, all int)
	// Results, if set, gets each run and the report. The runs that it has already are not made again.
	Results *PartFile
}

// Defaults returns the options of the command without flags.
func Defaults() Options {
	return Options{Seed: 1, Seeds: 20, Parallel: 8, Timeout: 10 * time.Minute, RealTimeout: 2 * time.Minute, Shrink: 100}
}

// maxSeeds limits Seeds. Even the shortest test would take hours for them.
const maxSeeds = 10_000_000

// Validate returns an error for the first invalid option.
func (o Options) Validate() error {
	switch {
	case o.Seeds < 1 || o.Seeds > maxSeeds:
		return fmt.Errorf("--seeds: %d is not between 1 and %d", o.Seeds, maxSeeds)
	case o.Seed > math.MaxUint64-uint64(o.Seeds-1):
		return errors.New("--seeds: the last seed would be too large; use a smaller --seed")
	case o.Shard.Count > o.Seeds:
		return fmt.Errorf("--shard: %d parts are more than the %d seeds; raise --seeds", o.Shard.Count, o.Seeds)
	case o.Timeout < 0:
		return fmt.Errorf("--timeout: %v is negative", o.Timeout)
	case o.RealTimeout <= 0:
		return fmt.Errorf("--real-timeout: %v is not positive", o.RealTimeout)
	case o.Parallel < 1:
		return fmt.Errorf("--parallel: %d is not positive", o.Parallel)
	case o.Shrink < 0:
		return fmt.Errorf("--shrink: %d is negative; 0 turns shrinking off", o.Shrink)
	case o.Workers < 0:
		return fmt.Errorf("--workers: %d is negative", o.Workers)
	}
	_, runErr := parseFilter("run", o.Run)
	_, skipErr := parseFilter("skip", o.Skip)
	if err := cmp.Or(runErr, skipErr); err != nil {
		return err
	}
	allowed, err := parseSwitches(o.Switches)
	if len(allowed) > 0 && o.Seeds > 1 {
		return errors.New("--switches: these belong to one run; add its --seed, and leave out --seeds")
	}
	return err
}

// seeds returns the seeds to run.
func (o Options) seeds() iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for i := range o.Seeds {
			if (o.Shard.Count == 0 || i%o.Shard.Count == o.Shard.Number-1) && !yield(o.Seed+uint64(i)) {
				return
			}
		}
	}
}

// firstSeed returns the lowest seed to run.
func (o Options) firstSeed() uint64 { return o.Seed + uint64(max(o.Shard.Number-1, 0)) }

// countSeeds returns the number of seeds to run.
func (o Options) countSeeds() int {
	if o.Shard.Count == 0 {
		return o.Seeds
	}
	return (o.Seeds - o.Shard.Number + o.Shard.Count) / o.Shard.Count
}

// noSwitches is the value of --switches that allows none.
const noSwitches = "none"

// parseSwitches reads the value of --switches. Nil allows all.
func parseSwitches(text string) ([]uint64, error) {
	if text == "" {
		return nil, nil
	}
	ids := []uint64{}
	if text == noSwitches {
		return ids, nil
	}
	for field := range strings.SplitSeq(text, ",") {
		id, err := strconv.ParseUint(field, 16, 40)
		if err != nil {
			return nil, fmt.Errorf("--switches: %.40q is not the ID of a switch; want none, or the list that a failure has printed", field)
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// formatSwitches returns the value of --switches that allows some switches.
func formatSwitches(switches []Switch) string {
	if len(switches) == 0 {
		return noSwitches
	}
	var fields []string
	for _, s := range switches {
		fields = append(fields, strconv.FormatUint(s.id, 16))
	}
	slices.Sort(fields)
	return strings.Join(fields, ",")
}

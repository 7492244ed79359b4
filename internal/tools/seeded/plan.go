package seeded

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"time"
)

// plan is what a seed decides before its run. The runtime draws the rest.
type plan struct {
	seed   uint64
	start  time.Time     // programs make seeds of the time, so it differs
	ranked bool          // goroutines have the priorities of PCT
	every  uint64        // points between two forced switches or changes of priority; zero for none
	pause  time.Duration // for which a switch can stop a goroutine
	grid   time.Duration // timers expire at its multiples

	allowed []uint64 // switches; nil allows all
	trace   trace

	// These are for the experiments of blame.go.
	reverseFrom position // the goroutine that became ready last runs first
	saltFrom    position // the program draws other random numbers
	salt        int

	keepsFiles bool // that the test has written
	alone      bool // no other run is under way, so the test may change files outside its temporary folder
}

// trace says what a run reports, with the numbers of runtime.trace.go.txt in package toolchain.
type trace int

const (
	traceSwitches trace = iota + 1
	traceChoices        // between goroutines that are ready at once
)

// position is a place in a run. The zero value is never reached.
type position struct {
	at   time.Duration
	step uint64 // at that moment
}

// planOf draws the plan of a seed. No single one finds every bug: some need many switches close together, and
// others a goroutine that is left alone.
func planOf(seed uint64) plan {
	const day = 24 * 60 * 60
	r := rand.New(rand.NewPCG(seed, 0))
	return plan{
		seed:   seed,
		start:  time.Date(2026, time.December, 1, 0, 0, r.IntN(day), r.IntN(1000)*int(time.Millisecond), time.UTC),
		ranked: seed%2 == 0,
		every:  pick[uint64](r, 0, 4, 8, 16, 64, 256, 1024),
		pause:  pick(r, 0, 500*time.Microsecond, 5*time.Millisecond, 5*time.Millisecond),
		grid:   pick(r, time.Microsecond, 100*time.Microsecond, time.Millisecond, time.Millisecond),
	}
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// firstPid is above the IDs of all real processes.
const firstPid = 1<<22 + 1

// text returns the file that added/testing.go.txt reads.
func (p plan) text(t *test) []byte {
	timeout := t.options.Timeout
	if timeout == 0 { // no limit, as for go test
		timeout = 100 * 365 * 24 * time.Hour
	}
	// Tests name files by random numbers and by the process ID, so these differ between tests too.
	seed := p.seed ^ uint64(crc32.ChecksumIEEE([]byte(t.name)))<<32
	pid := firstPid + rand.New(rand.NewPCG(seed, 1)).IntN(1<<29)
	text := fmt.Appendln(nil, seed, p.ranked, p.every, p.start.UnixNano(), int64(timeout), int64(p.grid), int64(p.pause), p.trace, p.allowed != nil)
	text = fmt.Appendln(text, pid, t.options.Leaks, p.alone, int64(p.reverseFrom.at), p.reverseFrom.step, int64(p.saltFrom.at), p.saltFrom.step, p.salt)
	for _, id := range slices.Sorted(slices.Values(p.allowed)) {
		text = fmt.Appendln(text, id)
	}
	return text
}

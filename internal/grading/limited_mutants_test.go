package grading_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/grading"
)

// limitedCases lists solutions that limit their batches or windows; see limited_solutions_test.go.
var limitedCases = map[string][]struct {
	limits   string
	mistakes []string
	rules    bool // also grade the mutants of every rule
}{
	"raft": {
		{"entries=1", wholeLog, false},
		{"entries=10", wholeLog, false},
		{"entries=32", wholeLog, true},
		{"entries=100", wholeLog, false},
		{"entries=500", wholeLog, false},
		{"bytes=4096", wholeLog, false},
		{"bytes=1048576", wholeLog, false},
		{"entries=8 window=8", wholeLog, false},
		{"pending=16 entries=100", wholeLog, false},
		{"probed=100", wholeLog, false},
		{"applied=50", []string{"reads before it applies"}, false},
		{"snapshotBytes=100000", []string{"keeps a conflicting log"}, false},
		{"snapshot=500", nil, true},
	},
	"paxos": {
		{"entries=1 window=1", partialRecovery, false},
		{"entries=32 window=10", partialRecovery, true},
		{"entries=100 window=64", partialRecovery, false},
		{"entries=500 window=500", partialRecovery, false},
		{"pending=70 window=70 entries=200", partialRecovery, false},
		{"entries=1000 window=1000", partialRecovery, false},
		{"bytes=65536", partialRecovery[:1], false},
		{"snapshot=100", nil, true},
	},
}

var (
	wholeLog        = []string{"commits its whole log", "confirms its whole log"}
	partialRecovery = []string{"cuts its promise short", "recovers only one window"}
)

// TestAllMutantsWithLimits checks that a solution loses no points for limiting its batches or window,
// and that the grader still detects mistakes in such a solution.
func TestAllMutantsWithLimits(t *testing.T) {
	grading.NotNow(t)
	if !*complete {
		t.Skip("only with -complete")
	}
	for _, s := range subjects {
		if limitEdits[s.name] == nil {
			continue
		}
		t.Run(s.name, func(t *testing.T) { checkLimitedCases(t, s) })
	}
}

func checkLimitedCases(t *testing.T, s subject) {
	program, names := s.compile(t, slices.Concat(commonLimits, limitEdits[s.name])...)
	notes := readNotes(t, s.name)
	for _, c := range limitedCases[s.name] {
		start := func(t *testing.T, mistake string) *mutants {
			return startMutants(t, program, names, append(strings.Fields(c.limits), "mistake="+mistake)...)
		}
		t.Run(fmt.Sprint(c.limits, "/correct"), func(t *testing.T) {
			assert.Empty(t, start(t, "").grade(t, "", 15))
		})
		for _, mistake := range c.mistakes {
			t.Run(fmt.Sprint(c.limits, "/hidden/", mistake), func(t *testing.T) { start(t, mistake).mustLoseInFull(t, "") })
		}
		for _, name := range notes["batch"] {
			if !strings.HasPrefix(c.limits, "snapshot") && !strings.HasPrefix(c.limits, "applied") {
				t.Run(fmt.Sprint(c.limits, "/hidden/", name), func(t *testing.T) { start(t, "").mustLoseInFull(t, name) })
			}
		}
		if !c.rules {
			continue
		}
		t.Run(fmt.Sprint(c.limits, "/rules"), func(t *testing.T) {
			p := start(t, "")
			for _, name := range notes["rule"] {
				if !slices.Contains(notes["replaced"], name) {
					p.mustLose(t, name)
				}
			}
		})
	}
}

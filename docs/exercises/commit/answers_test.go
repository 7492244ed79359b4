package commit

import (
	"os"
	"strings"
	"testing"

	"quorumlab/docs/exercises/grading"
	"quorumlab/internal/testing/testflags"
)

// TestGap checks that the unmodified skeleton earns no points.
func TestGap(t *testing.T) {
	grading.NotNow(t)
	source, err := os.ReadFile("commit.go")
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(source), "// GAP") {
		if earned, _ := grading.Grade(parts(Index)).Points(); earned > 0 {
			t.Errorf("the skeleton earns %d points; want 0", earned)
		}
	}
}

// TestRightAnswers checks that several implementations of the rule in Figure 2, including the one
// in package raft, earn full points.
func TestRightAnswers(t *testing.T) {
	testflags.OnlySlow(t)
	grading.NotNow(t)
	fits := func(l Leader, n uint64) bool {
		holders := 0
		for _, m := range l.Match {
			if m >= n {
				holders++
			}
		}
		return 2*holders > len(l.Match) && l.TermOf(n) == l.Term
	}
	for name, rule := range map[string]func(Leader) uint64{
		"sorts": reference,
		"from the end": func(l Leader) uint64 {
			for n := l.Last; n > l.Commit; n-- {
				if fits(l, n) {
					return n
				}
			}
			return l.Commit
		},
		"the first that fits": func(l Leader) uint64 {
			for n := l.Commit + 1; n <= l.Last; n++ {
				if fits(l, n) {
					return n
				}
			}
			return l.Commit
		},
	} {
		if r := grading.Grade(parts(rule)); !r.Done() {
			t.Errorf("%s: %v", name, r)
		}
	}
}

// TestItFits checks that package raft still compiles when its commit rule is replaced by the rule
// in this package.
func TestItFits(t *testing.T) {
	grading.NotNow(t)
	testflags.OnlySlow(t) // compiles package raft
	testflags.NeverCache()
	if err := withOverlay("build", "./raft"); err != nil {
		t.Error(err)
	}
}

// TestPanicShowsItsInput checks that the report of a panic includes the arguments of Index.
func TestPanicShowsItsInput(t *testing.T) {
	grading.NotNow(t)
	report := grading.Grade(parts(func(l Leader) uint64 {
		if l.Last > l.Commit && l.TermOf(l.Commit+1) != l.Term {
			panic("an old entry")
		}
		return reference(l)
	}))
	for _, m := range report[1:] {
		if !strings.Contains(m.Wrong, "with Term=") || !strings.Contains(m.Wrong, "panic: an old entry") {
			t.Errorf("%s: got %q, want the leader's state and the panic", m.Part.Name, m.Wrong)
		}
	}
}

// TestFlaws checks that each buggy rule fails exactly the expected parts.
func TestFlaws(t *testing.T) {
	testflags.OnlySlow(t) // searches every schedule for each buggy rule
	grading.NotNow(t)
	majority := func(l Leader, of int) uint64 {
		for index := l.Last; index > l.Commit; index-- {
			holders := 0
			for _, m := range l.Match {
				if m >= index {
					holders++
				}
			}
			if holders >= of {
				return index
			}
		}
		return l.Commit
	}
	half := func(l Leader) int { return len(l.Match)/2 + 1 }
	for name, c := range map[string]struct {
		rule func(Leader) uint64
		lost string
	}{
		"counts any term": {func(l Leader) uint64 { return majority(l, half(l)) }, "figure-8"},
		"half is enough": {func(l Leader) uint64 {
			if index := majority(l, (len(l.Match)+1)/2); index > l.Commit && l.TermOf(index) == l.Term {
				return index
			}
			return l.Commit
		}, "no-more"},
		"all must have it": {func(l Leader) uint64 { return majority(l, len(l.Match)) }, "majority no-less no-more figure-8"},
		"one at a time": {func(l Leader) uint64 {
			if index := l.Commit + 1; majority(l, half(l)) >= index && l.TermOf(index) == l.Term {
				return index
			}
			return l.Commit
		}, "no-less"},
		"only its own": {func(l Leader) uint64 {
			index := l.Commit
			for index < majority(l, half(l)) && l.TermOf(index+1) == l.Term {
				index++
			}
			return index
		}, "no-less"},
	} {
		t.Run(name, func(t *testing.T) {
			var lost []string
			for _, m := range grading.Grade(parts(c.rule)) {
				const step = "commits entry 1 (term 1), because Index returns 1 with Term=3, Commit=0, Match="
				if c.lost == "figure-8" && m.Wrong != "" && !strings.Contains(m.Wrong, step) {
					t.Errorf("the report omits the step that commits the entry:\n%s", m.Wrong)
				}
				if m.Wrong != "" {
					lost = append(lost, m.Part.Name)
				}
			}
			if got := strings.Join(lost, " "); got != c.lost {
				t.Errorf("failed parts: got %q, want %q", got, c.lost)
			}
		})
	}
}

package seeded

import (
	"cmp"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Goroutines describes a group of user goroutines that have the same state and call stack.
type Goroutines struct {
	Count   int      `json:"count"`
	State   string   `json:"state"`             // as shown in a stack trace, such as "chan send"
	Calls   []string `json:"calls"`             // frames outside the standard library, innermost first
	Started string   `json:"started,omitempty"` // location of the go statement
	// Waited is the minimum time for which these goroutines had been blocked when the test failed.
	// It is zero after a deadlock, a timeout or a leak.
	Waited time.Duration `json:"waited,omitempty"`
}

// waiter is a goroutine that the runtime has reported as stuck.
type waiter struct {
	waited  time.Duration
	state   string
	started string
	calls   []string // alternating source locations and function names
}

// goroutinesOf returns the goroutines that may help to explain a failure.
func (b *binary) goroutinesOf(o output) []Goroutines {
	all := b.goroutinesIn(o.stacks)
	waiters := o.stuck
	if len(o.leaked) > 0 {
		waiters = o.leaked
	}
	if o.failed && len(waiters) > 0 { // the stack traces were taken later than the failure
		all = nil
	}
	for _, w := range waiters {
		g := Goroutines{Count: 1, State: strings.TrimSuffix(w.state, " (durable)"), Started: b.shorten(w.started), Waited: w.waited}
		for i := 0; i+1 < len(w.calls); i += 2 {
			g.Calls = append(g.Calls, b.shorten(w.calls[i])+" in "+withoutPackage(w.calls[i+1]))
		}
		all = addGoroutine(all, g)
	}
	sortGoroutines(all)
	return all
}

var (
	goroutineHead = regexp.MustCompile(`^goroutine \d+ .*\[([^,\]]*).*synctest bubble`)
	// frame matches one frame of a stack trace or a race detector report.
	frame = regexp.MustCompile(`(?m)^\s*(\S.*)\n\s+(\S.*\.go:\d+)`)
)

// goroutinesIn parses a dump of all goroutine stacks, and groups identical goroutines.
func (b *binary) goroutinesIn(stacks string) (all []Goroutines) {
	for stack := range strings.SplitSeq(stacks, "\n\n") {
		head := goroutineHead.FindStringSubmatch(stack)
		if head == nil {
			continue
		}
		g := Goroutines{Count: 1, State: strings.TrimSuffix(head[1], " (durable)")}
		if g.State == "sync.Cond.Wait" && strings.Contains(stack, "\ntesting/kernel.") {
			g.State = "IO wait"
		}
		for _, call := range frame.FindAllStringSubmatch(stack, -1) {
			switch {
			case !b.isOwn(call[2]):
			case strings.HasPrefix(call[1], "created by "):
				g.Started = b.shorten(call[2])
			default:
				g.Calls = append(g.Calls, b.shorten(call[2])+" in "+functionName(call[1]))
			}
		}
		if len(g.Calls) > 0 {
			all = addGoroutine(all, g)
		}
	}
	return all
}

func addGoroutine(all []Goroutines, g Goroutines) []Goroutines {
	match := slices.IndexFunc(all, func(other Goroutines) bool {
		return other.State == g.State && other.Started == g.Started && slices.Equal(other.Calls, g.Calls)
	})
	if match < 0 {
		return append(all, g)
	}
	all[match].Count++
	all[match].Waited = min(all[match].Waited, g.Waited)
	return all
}

// sortGoroutines lists goroutines that are blocked on a send or a lock first, because other
// goroutines are often just waiting for work.
func sortGoroutines(all []Goroutines) {
	rank := func(g Goroutines) int {
		switch {
		case strings.HasPrefix(g.State, "chan send"):
			return 0
		case strings.HasSuffix(g.State, "Lock"):
			return 1
		case g.State == "IO wait":
			return 4
		case strings.HasPrefix(g.Calls[0], "../"): // in another package, such as a course's test harness
			return 3
		}
		return 2
	}
	slices.SortFunc(all, func(a, b Goroutines) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.State, b.State), slices.Compare(a.Calls, b.Calls), cmp.Compare(a.Started, b.Started))
	})
}

// functionName extracts the function name from a stack frame, omitting the package and arguments.
func functionName(call string) string {
	call, _, _ = strings.CutLast(call, "(")
	return withoutPackage(call)
}

func withoutPackage(function string) string {
	_, name, _ := strings.Cut(function[strings.LastIndexByte(function, '/')+1:], ".")
	return name
}

// firstOwn returns the innermost source location in a stack trace that is outside the standard
// library, or "" if there is none.
func (b *binary) firstOwn(stack string) string {
	for _, call := range frame.FindAllStringSubmatch(stack, -1) {
		if b.isOwn(call[2]) {
			return b.shorten(call[2])
		}
	}
	return ""
}

func (b *binary) isOwn(location string) bool {
	return !strings.HasPrefix(location, b.root) && !strings.HasPrefix(location, "_testmain.go")
}

// shorten makes a source location relative to the package directory, unless the relative path would
// climb three or more levels.
func (b *binary) shorten(location string) string {
	relative, err := filepath.Rel(b.dir, filepath.FromSlash(location))
	relative = filepath.ToSlash(relative)
	if err != nil || strings.HasPrefix(relative, "../../../") {
		return location
	}
	return relative
}

// Package expect provides assertions for programs that are tested with package programs. Outside
// the simulator the assertions cost nothing: the compiler removes the calls, and the package has no
// imports.
//
//	expect.Always(applied <= committed, "applied entries are committed", applied, committed)
//	expect.Sometimes(len(torn) > 0, "recovery finds a torn write")
//
// Unlike a panic, a failed assertion cannot be recovered, so net/http does not hide it. Assertion
// names should be string literals, because the test scans the source code for them in order to
// report assertions that no run has reached.
package expect

// Always fails the run if the condition is false. The failure report shows the name, the details
// and the source line.
func Always(condition bool, name string, details ...any) {
	if Enabled && !condition {
		simulator.Fail(name, details)
	}
}

// Unreachable fails the run if it is ever called. The failure report shows the name, the details
// and the source line.
func Unreachable(name string, details ...any) {
	if Enabled {
		simulator.Fail(name, details)
	}
}

// Sometimes fails the test unless the condition is true at least once in at least one run. Use it
// to verify that the injected faults exercise the intended code path.
func Sometimes(condition bool, name string) {
	if Enabled {
		simulator.Reach(name, condition)
	}
}

// Reached fails the test unless it is called in at least one run.
func Reached(name string) { Sometimes(true, name) }

// Publish makes a value visible to the test's Invariant function, under the calling machine's name
// and the given key. The value is formatted as by fmt.Sprint.
func Publish(key string, value any) {
	if Enabled {
		simulator.Publish(key, value)
	}
}

// Leads tells the simulator whether this server is the leader, and in which term. Faults that
// target the leader depend on this information. The run fails if two servers claim to lead in the
// same term.
func Leads(term uint64, leading bool) {
	if Enabled {
		simulator.Leads(term, leading)
	}
}

// receiver handles assertions. Package programs provides the implementation.
type receiver interface {
	Fail(name string, details []any)
	Reach(name string, reached bool)
	Publish(key string, value any)
	Leads(term uint64, leading bool)
}

//go:build quorumlab

package expect

// Enabled reports whether the program was built for the simulator. Use it to avoid evaluating an
// expensive condition in production.
const Enabled = true

var simulator receiver = outside{}

// Connect installs the receiver that handles all assertions. It is intended only for use by package
// programs.
func Connect(r receiver) { simulator = r }

// outside handles assertions that are evaluated before a run begins, for example during package
// initialisation.
type outside struct{}

func (outside) Fail(name string, _ []any) { panic("assertion failed: " + name) }
func (outside) Reach(string, bool)        {}
func (outside) Publish(string, any)       {}
func (outside) Leads(uint64, bool)        {}

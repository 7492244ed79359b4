package programs

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
)

// Names of the files in the working directory of a run's processes.
const (
	runFile      = "run.json"
	optionsFile  = "options.json"
	coverDir     = "cover.d"     // contains a subdirectory for each process
	debuggedFile = "debugged.on" // created when a process first waits for a debugger
)

// options contains the settings that a run's processes need in addition to the replay file.
type options struct {
	Binaries       map[string]string // maps the package of each Command to its binary
	KernelPackages string            // see builder.kernelPackages
	Date           time.Time
	Cover          bool
	First          bool // this is the test's initial fault-free run
	Debug          breakpoint
}

// breakpoint specifies which machine waits for a debugger, and at what virtual time.
type breakpoint struct {
	Machine node.ID // zero if there is no breakpoint
	At      time.Duration
}

// parseBreakpoint parses the value of the -debug flag, such as db2 or S1@3.5s.
func (c Cluster) parseBreakpoint(text string) (b breakpoint, err error) {
	if text == "" {
		return b, nil
	}
	if testflags.Schedule == "" && (!testflags.Given("seed") || testflags.Seeds > 1) {
		return b, errors.New("-debug requires a single run; add -seed or -schedule")
	}
	name, at, timed := strings.Cut(text, "@")
	if timed {
		if b.At, err = time.ParseDuration(at); err != nil {
			return b, fmt.Errorf("-debug: invalid time %q; want a value such as %s@3.5s", at, name)
		}
	}
	if a, found := c.layout.lookUp(name); found {
		b.Machine, _ = machineAt(a)
	}
	if b.Machine == 0 || int(b.Machine) > c.Servers && (b.Machine < firstClient || int(b.Machine) >= firstClient+max(len(c.Clients), 1)) {
		return b, fmt.Errorf("-debug: unknown machine %q; want a server such as %s, or a client such as C1", name, (&Machine{id: 1, layout: c.layout}).Name())
	}
	return b, nil
}

// dateVariable returns the environment variable that sets the time reported by the patched runtime
// during package initialisation.
func dateVariable(date time.Time) string { return fmt.Sprint("QUORUMLAB_DATE=", date.Unix()) }

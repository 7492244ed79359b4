package programs

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
)

// Files in the folder of a run's processes.
const (
	runFile      = "run.json"
	optionsFile  = "options.json"
	coverDir     = "cover.d"     // has a folder for each process
	debuggedFile = "debugged.on" // exists once a process has waited for a debugger
)

// options is what the processes of a run need to know, besides the run.
type options struct {
	Binaries       map[string]string // by the package of a Command
	KernelPackages string            // see builder.kernelPackages
	Date           time.Time
	Cover          bool
	First          bool // this is the run without faults with which a test begins
	Debug          breakpoint
}

// breakpoint says when the process of a machine waits for a debugger.
type breakpoint struct {
	Machine node.ID // zero for none
	At      time.Duration
}

// parseBreakpoint reads the value of -debug, such as db2 or S1@3.5s.
func (c Cluster) parseBreakpoint(text string) (b breakpoint, err error) {
	if text == "" {
		return b, nil
	}
	if testflags.Schedule == "" && (!testflags.Given("seed") || testflags.Seeds > 1) {
		return b, errors.New("-debug stops a single run; add -seed or -schedule")
	}
	name, at, timed := strings.Cut(text, "@")
	if timed {
		if b.At, err = time.ParseDuration(at); err != nil {
			return b, fmt.Errorf("-debug: %q is no time; type something like %s@3.5s", at, name)
		}
	}
	if a, found := c.layout.lookUp(name); found {
		b.Machine, _ = machineAt(a)
	}
	if b.Machine == 0 || int(b.Machine) > c.Servers && (b.Machine < firstClient || int(b.Machine) >= firstClient+max(len(c.Clients), 1)) {
		return b, fmt.Errorf("-debug: there is no machine %q; type a server such as %s, or a client such as C1", name, (&Machine{id: 1, layout: c.layout}).Name())
	}
	return b, nil
}

// dateVariable tells the runtime what time it is while packages are initialised.
func dateVariable(date time.Time) string { return fmt.Sprint("QUORUMLAB_DATE=", date.Unix()) }

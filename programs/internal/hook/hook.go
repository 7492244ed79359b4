// Package hook gives packages mqsim and httpkv access to internals of package programs that are not
// part of its public API. Package programs sets the hook variables during initialisation.
package hook

import (
	"io/fs"
	"net/netip"
	"time"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/sim"
)

// Extension customises how package programs runs a test.
type Extension struct {
	// Scenario returns a modified scenario to run instead of s. The hosts argument lists the
	// servers' host names, starting with S1.
	Scenario func(s lab.Scenario, hosts []string) lab.Scenario
	// Program is the name of a program that the extension provides. Because it is not user code, it
	// does not trigger the warning about shared package variables.
	Program string
	// Aliases lists host names that resolve to localhost, unless the user has a program with the
	// same name.
	Aliases []string
	// Performs reports whether the extension handles the given [sim.Action] itself. It may be nil.
	Performs func(action string) bool
	// Rename replaces server IDs such as S1 with display names in the description of a fault. It
	// may be nil.
	Rename func(text string) string
	// PanicAdvice is appended to the failure report if a user's program panics. It may be empty.
	PanicAdvice string
}

// Extend attaches an extension to cluster, which must be a *programs.Cluster.
var Extend func(cluster any, e Extension)

// ReadDisk returns a snapshot of a machine's files, as its program would currently see them. It may
// be called only during a run.
var ReadDisk func(id node.ID) (fs.FS, error)

// MachineAt returns the ID of the machine with the given IP address.
var MachineAt func(netip.Addr) (node.ID, bool)

// Timeout returns the client operation timeout of the cluster that machine belongs to. The argument
// must be a *programs.Machine.
var Timeout func(machine any) time.Duration

// Strike is the trace event that a machine records when a fault interrupts its program just after a
// particular system call; see sim.CrashPoint.
type Strike struct {
	Fault sim.CrashPoint
	// Where describes the call and its location in the program, such as "after a sync at
	// orders.go:89".
	Where string
	// Inner is the location in the library that made the call on the program's behalf. It is empty
	// if the program made the call directly.
	Inner string
}

func (s Strike) String() string {
	text := s.Fault.Label() + " " + s.Where
	if s.Inner != "" {
		text += ", in " + s.Inner
	}
	return text
}

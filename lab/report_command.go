package lab

import (
	"strconv"

	"quorumlab/internal/shell"
)

// Command is the command line that repeats this run.
func (r *Result) Command() string {
	if r.Scenario.command != "" {
		return r.Scenario.command
	}
	return runCommand(r.Scenario, r.Protocol, "--seed", strconv.FormatUint(r.Seed, 10))
}

// runCommand is the command line that runs a scenario. The command quorumlab knows only the built-in
// ones; for others it is the command line of this program.
func runCommand(s Scenario, p Protocol, arguments ...string) string {
	_, err := ByName(s.Name)
	if _, unknown := ProtocolByName(p.Name); err != nil || unknown != nil {
		return shell.Self()
	}
	return shell.Quorumlab(append([]string{"run", s.Name, "--protocol", p.Name}, arguments...)...) + s.Flags
}

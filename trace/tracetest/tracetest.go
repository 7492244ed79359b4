// Package tracetest runs a directory of trace files as a Go test.
package tracetest

import (
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"quorumlab/internal/text/shell"
	"quorumlab/trace"
)

// Run runs each trace file in dir as a subtest, and compares the output with the saved results
// using [trace.World.Matches]. With the -rewrite flag, it updates the saved results instead. It
// logs any warnings, and a command that opens each run found by find in the player.
func Run(t *testing.T, p trace.Protocol, dir string) {
	datadriven.Walk(t, dir, func(t *testing.T, path string) {
		world := trace.New(p)
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			command := []string{d.Cmd}
			for _, a := range d.CmdArgs {
				text := a.String()
				if strings.HasSuffix(text, "=") { // otherwise the next argument would be parsed as this argument's value
					text += "()"
				}
				command = append(command, text)
			}
			results, err := world.Do(strings.Join(command, " "))
			if err != nil {
				d.Fatalf(t, "%v", err)
			}
			for _, warning := range world.Warnings() {
				t.Logf("%s: warning: %s", d.Pos, warning)
			}
			for _, run := range world.View().Runs {
				t.Logf("%s: %s: %s", d.Pos, run.Shows, shell.Quorumlab("play", run.Link))
			}
			if !d.Rewrite && world.Matches(d.Expected) {
				return d.Expected
			}
			return results
		})
	})
}

package main

import (
	"os"
	"runtime/debug"

	"github.com/spf13/cobra"
)

// withLessGC makes a command collect garbage less often. A sweep otherwise spends a sixth of its
// time on that, to save 40 MB. GOGC overrides it.
func withLessGC(c *cobra.Command) *cobra.Command {
	c.PreRun = func(*cobra.Command, []string) {
		if os.Getenv("GOGC") == "" {
			debug.SetGCPercent(400)
		}
	}
	return c
}

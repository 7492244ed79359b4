package main

import (
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
)

func TestIntegerFlagsAreDecimal(t *testing.T) {
	tested := 0
	var visit func(c *cobra.Command)
	visit = func(c *cobra.Command) {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !strings.Contains(f.Value.Type(), "int") && f.Name != "seed" {
				return
			}
			tested++
			for text, want := range map[string]string{"010": "10", "08": "8"} {
				assert.NoError(t, f.Value.Set(text), "%s --%s", c.Name(), f.Name)
				assert.Equal(t, want, f.Value.String(), "%s --%s", c.Name(), f.Name)
			}
		})
		for _, subcommand := range c.Commands() {
			visit(subcommand)
		}
	}
	visit(newRoot(io.Discard, io.Discard))
	assert.Greater(t, tested, 25)
}

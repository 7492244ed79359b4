package main

import (
	"github.com/spf13/cobra"

	"quorumlab/internal/tools/hunt"
)

// newControl returns the hidden control command. A build that contains a planted bug invokes it to
// check whether a failing run passes without the bug.
func newControl() *cobra.Command {
	return &cobra.Command{
		Use:    "control",
		Short:  "Report which runs this program passes",
		Hidden: true,
		Args:   noArguments,
		RunE: func(c *cobra.Command, _ []string) error {
			return hunt.ServeControl(c.InOrStdin(), c.OutOrStdout())
		},
	}
}

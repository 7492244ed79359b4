package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"quorumlab/internal/drill"
	"quorumlab/node"
)

// withParent is a hidden flag of serve. The process then stops when its standard input ends.
const withParent = "with-parent"

// whileInput returns a context that also ends with the input.
func whileInput(ctx context.Context, in io.Reader) context.Context {
	ctx, end := context.WithCancel(ctx)
	go func() {
		_, _ = io.Copy(io.Discard, in)
		end()
	}()
	return ctx
}

// startDrill runs a drill and reports its verdict.
func (o *serveOptions) startDrill(c *cobra.Command) error {
	if o.drill < drill.Shortest {
		return fmt.Errorf("--drill: want at least %v", drill.Shortest)
	}
	var other error
	c.Flags().Visit(func(f *pflag.Flag) {
		if f.Name != "drill" && f.Name != "protocol" {
			other = fmt.Errorf("--%s: a drill has its own servers; leave this out", f.Name)
		}
	})
	if other != nil {
		return other
	}
	program, err := os.Executable()
	if err != nil {
		return err
	}
	ctx, stop := untilStopped()
	defer stop()
	verdict, err := drill.Run(ctx, drill.Config{
		Length: o.drill, Protocol: o.protocol, Out: c.OutOrStdout(),
		Command: func(id node.ID, dir string, peers map[node.ID]string) *exec.Cmd {
			return exec.Command(program, o.drillArguments(id, dir, peers)...)
		},
	})
	if err != nil {
		return err
	}
	return exitWith(verdict)
}

// drillArguments are the arguments that run one server of a drill.
func (o *serveOptions) drillArguments(id node.ID, dir string, peers map[node.ID]string) []string {
	arguments := []string{"serve", "--" + withParent, "--dir", dir, "--protocol", o.protocol, "--id", fmt.Sprint(id)}
	for id, address := range peers {
		arguments = append(arguments, "--peers", fmt.Sprintf("%d=%s", id, address))
	}
	for _, d := range doors {
		arguments = append(arguments, "--"+d.flag, "none")
	}
	return arguments
}

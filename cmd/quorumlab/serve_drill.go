package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"quorumlab/internal/server"
	"quorumlab/internal/tools/drill"
	"quorumlab/linearizability"
)

// withParent is the name of a hidden serve flag that stops the process when its standard input is
// closed.
const withParent = "with-parent"

// untilEOF returns a copy of ctx that is also cancelled when in reaches EOF.
func untilEOF(ctx context.Context, in io.Reader) context.Context {
	ctx, end := context.WithCancel(ctx)
	go func() {
		_, _ = io.Copy(io.Discard, in)
		end()
	}()
	return ctx
}

// serveDrillSeed selects the faults of "serve --drill". Tests replace it with a fixed seed.
var serveDrillSeed = uint64(rand.Uint32())

// startDrill implements "serve --drill", which is equivalent to "drill quorumlab --faults kill"
// with a random seed. It removes the drill's files if the verdict is ok.
func (o *serveOptions) startDrill(c *cobra.Command) error {
	if err := server.CheckProtocol(o.Protocol); err != nil {
		return err
	}
	if o.drill < drill.Shortest {
		return fmt.Errorf("--drill: want at least %v", drill.Shortest)
	}
	var other error
	c.Flags().Visit(func(f *pflag.Flag) {
		if f.Name != "drill" && f.Name != "protocol" {
			other = fmt.Errorf("--%s: cannot be combined with --drill, which starts its own servers", f.Name)
		}
	})
	if other != nil {
		return other
	}
	broker, err := drill.Load("quorumlab", map[string]string{"protocol": o.Protocol})
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "quorumlab-report-")
	if err != nil {
		return err
	}
	ctx, stop := untilStopped()
	defer stop()
	r, err := drill.Run(ctx, drill.Config{
		Broker: broker, Length: o.drill, Faults: []string{"kill"}, Seed: serveDrillSeed, Out: dir, KeepData: true, Progress: c.OutOrStdout(),
	})
	if err != nil {
		return err
	}
	ok := r.Outcome == linearizability.VerdictOK
	printDrill(c.OutOrStdout(), r, !ok)
	if ok {
		return errors.Join(os.RemoveAll(dir), os.RemoveAll(r.Data))
	}
	return exitWith(r.Outcome)
}

package pool

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"quorumlab/internal/text/intflag"
	"quorumlab/lab"
)

// Main runs the quorumlab-pool command with the process's command-line arguments, and exits with a
// non-zero status on failure. The command supports the given protocols in addition to those of
// package lab.
func Main(protocols ...lab.Protocol) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := newRoot(protocols).ExecuteContext(ctx); err != nil {
		fmt.Fprintf(os.Stderr, "quorumlab-pool: %v\n", err)
		os.Exit(exitCode(err))
	}
}

var (
	errFailed  = errors.New("some seeds failed")
	errStopped = errors.New("stopped; run the same command again to continue")
)

// exitCode returns the exit code for an error, following the same conventions as the quorumlab
// command.
func exitCode(err error) int {
	switch {
	case errors.Is(err, errFailed):
		return 1
	case errors.Is(err, errStopped):
		return 3
	}
	return 2
}

func newRoot(protocols []lab.Protocol) *cobra.Command {
	root := &cobra.Command{
		Use:           "quorumlab-pool",
		Short:         "Distribute a sweep across many machines",
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	root.AddCommand(newRun(protocols), newWork(protocols), &cobra.Command{
		Use: childCommand + " JOB FILE", Hidden: true, Args: cobra.ExactArgs(2),
		RunE: func(command *cobra.Command, arguments []string) error {
			return runJob(command.Context(), arguments[0], arguments[1], protocols)
		},
	})
	return root
}

func newRun(protocols []lab.Protocol) *cobra.Command {
	c := coordinator{protocols: protocols, leaseDuration: 10 * time.Second}
	command := &cobra.Command{
		Use:   "run SCENARIO",
		Short: "Distribute a scenario's seeds to workers and collect the results",
		Long: `Distribute a scenario's seeds to workers, and collect the results in a file
that has the same format as "quorumlab run --results". If you stop the command,
run it again to resume.

This machine also runs seeds. To let other machines join, set --listen to an
address that they can reach. The command then prints what to run on them.`,
		Example: `  quorumlab-pool run swarm --protocol raft --seeds 1000000 --results sweep.jsonl
  quorumlab-pool run swarm --seeds 1000000 --results sweep.jsonl --listen 192.168.1.5:4222`,
		Args: cobra.ExactArgs(1),
		RunE: func(command *cobra.Command, arguments []string) error {
			c.job.Scenario, c.out = arguments[0], command.OutOrStdout()
			return c.run(command.Context())
		},
	}
	flags := command.Flags()
	flags.StringVar(&c.job.Protocol, "protocol", "", "protocol to run (default: the first that supports the scenario)")
	flags.StringToStringVar(&c.job.Set, "set", nil, "set `FIELD=VALUE` in the random configuration; repeatable")
	flags.Uint64Var(&c.job.First, "seed", 1, "first seed")
	flags.IntVar(&c.job.Seeds, "seeds", 100_000, "number of seeds")
	flags.StringVar(&c.results, "results", "sweep.jsonl", "save the summary of each seed to `FILE`")
	flags.IntVar(&c.workers, "workers", 1, "number of workers on this machine; each uses all cores")
	flags.StringVar(&c.listen, "listen", "127.0.0.1:0", "`ADDRESS` on which to listen for workers")
	flags.StringVar(&c.page, "page", "127.0.0.1:0", "`ADDRESS` on which to serve the progress page")
	flags.StringVar(&c.nats, "nats", "", "`URL` of a NATS server or cluster to use instead of an embedded server")
	for _, name := range []string{"seed", "seeds", "workers"} {
		f := flags.Lookup(name)
		f.Value = &intflag.Decimal{Value: f.Value}
	}
	return command
}

func newWork(protocols []lab.Protocol) *cobra.Command {
	return &cobra.Command{
		Use:     "work URL",
		Short:   "Run seeds for the coordinator at a URL",
		Long:    `Run seeds for the coordinator at a URL, on all cores, until the sweep ends. The coordinator prints the URL.`,
		Example: `  quorumlab-pool work nats://127.0.0.1:4222`,
		Args:    cobra.ExactArgs(1),
		RunE: func(command *cobra.Command, arguments []string) error {
			return work(command.Context(), arguments[0], protocols)
		},
	}
}

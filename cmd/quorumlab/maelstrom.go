package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"quorumlab/internal/text/shell"
	"quorumlab/internal/tools/maelstrom"
)

func newMaelstrom() *cobra.Command {
	c := &cobra.Command{
		Use:   "maelstrom",
		Short: "Test nodes for Maelstrom and Gossip Glomers, in any language",
		Long: `Test a node written for Maelstrom or the Gossip Glomers challenges. To run a
command from their guides, replace "./maelstrom" with "quorumlab maelstrom".
See docs/tools/maelstrom.md for the differences.`,
		Example: "  quorumlab maelstrom test -w echo --bin ./echo.py --node-count 1 --time-limit 10",
		Args:    cobra.NoArgs,
		RunE:    func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(newMaelstromTest(), newMaelstromServe())
	fixExamples(c.Commands())
	return c
}

// maelstromFlags holds the flags of the "maelstrom test" command.
type maelstromFlags struct {
	maelstrom.Options
	nodeCount int
	nodesFile string
	json      bool
}

func newMaelstromTest() *cobra.Command {
	f := maelstromFlags{Options: maelstrom.Defaults()}
	c := &cobra.Command{
		Use:   "test --bin PROGRAM [ARGUMENT...]",
		Short: "Run a workload on your nodes and check the results",
		Long: `Run a Maelstrom workload against multiple instances of a program, and check the
results. The program runs with your privileges and is not sandboxed.

On Linux/amd64, and for .wasm files on any system, the nodes run in virtual
time, so the same seed produces the same run and failures can be shrunk. On
other systems, the nodes run in real time.

Each test creates a directory that contains the node logs, the history, and a
report that shows every message. store/latest links to the most recent test.

` + exitCodes,
		Example: `  quorumlab maelstrom test -w broadcast --bin ./node.py --node-count 5 --time-limit 20 --rate 10 --nemesis partition
  quorumlab maelstrom test -w lin-kv --bin ruby raft.rb --node-count 3 --concurrency 2n --nemesis partition,loss --seeds 50`,
		RunE: f.run,
	}
	flags := c.Flags()
	flags.SortFlags = false
	flags.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if own, is := map[string]string{"test-count": "seeds", "node": "nodes"}[name]; is { // accept Jepsen's flag names
			name = own
		}
		return pflag.NormalizedName(name)
	})
	list := func(values []string) string { return strings.Join(values, ", ") }
	flags.StringVarP(&f.Workload, "workload", "w", f.Workload, "workload to run: "+list(maelstrom.Workloads()))
	flags.StringVar(&f.Bin, "bin", "", "node `PROGRAM`: an executable, or a .wasm file built for wasip1")
	flags.IntVar(&f.nodeCount, "node-count", 0, "number of nodes, named n0, n1, ...; overrides --nodes")
	flags.StringSliceVarP(&f.Nodes, "nodes", "n", f.Nodes, "comma-separated node `NAMES`")
	flags.StringVar(&f.nodesFile, "nodes-file", "", "read node names from `FILE`, one per line")
	flags.StringVar(&f.Concurrency, "concurrency", f.Concurrency, "number of clients; 2n means two per node")
	flags.Float64Var(&f.TimeLimit, "time-limit", f.TimeLimit, "duration of the client workload, in `SECONDS`")
	flags.Float64Var(&f.Rate, "rate", f.Rate, "total requests per second across all clients")
	flags.Float64Var(&f.Latency, "latency", 0, "mean latency between nodes, in `MILLISECONDS`")
	flags.StringVar(&f.LatencyDist, "latency-dist", f.LatencyDist, "latency distribution: constant, uniform or exponential")
	flags.StringSliceVar(&f.Nemesis, "nemesis", nil, "comma-separated `FAULTS` to inject: "+list(maelstrom.Nemeses()))
	flags.Float64Var(&f.NemesisInterval, "nemesis-interval", f.NemesisInterval, "mean time until a fault starts or ends, in `SECONDS`")
	flags.StringVar(&f.Topology, "topology", f.Topology, "topology for the broadcast workload: "+list(maelstrom.Topologies()))
	flags.StringVar(&f.Availability, "availability", "", "`FRACTION` of operations that must succeed, or \"total\"")
	flags.StringSliceVar(&f.ConsistencyModels, "consistency-models", f.ConsistencyModels, "comma-separated consistency `LEVELS` that transactions must satisfy")
	flags.IntVar(&f.KeyCount, "key-count", f.KeyCount, "number of active keys in the transaction and kafka workloads")
	flags.IntVar(&f.MaxTxnLength, "max-txn-length", f.MaxTxnLength, "maximum number of operations per transaction")
	flags.IntVar(&f.MaxWritesPerKey, "max-writes-per-key", f.MaxWritesPerKey, "number of writes after which a key is retired")
	flags.BoolVar(&f.LogStderr, "log-stderr", false, "print the nodes' standard error output")
	flags.BoolVar(&f.LogNetSend, "log-net-send", false, "print each message when it is sent")
	flags.BoolVar(&f.LogNetRecv, "log-net-recv", false, "print each message when it arrives")
	seedFlag(c, (*seed)(&f.Seed))
	flags.IntVar(&f.Seeds, "seeds", f.Seeds, "number of seeds to run, starting at --seed (alias --test-count)")
	flags.StringVar(&f.Schedule, "schedule", "", "also inject the faults in `FILE`")
	flags.DurationVar(&f.Shrink, "shrink", f.Shrink, "`TIME` limit for shrinking a failing run; 0s disables shrinking")
	flags.StringVar(&f.Replay, "replay", "", "replay the shrunk run in `FILE`")
	flags.BoolVar(&f.RealTime, "real-time", false, "run in real time, as Maelstrom does")
	flags.DurationVar(&f.StepLimit, "cpu-limit", f.StepLimit, "CPU `TIME` after which a node that has not blocked is considered stuck in a loop")
	flags.StringVar(&f.Out, "out", "store", "write the output files under `DIR`; if empty, no files are written")
	flags.BoolVar(&f.json, "json", false, "print the result as JSON")
	return c
}

func (f *maelstromFlags) run(c *cobra.Command, arguments []string) (err error) {
	// The published command for Gossip Glomers challenge 6c spells --nemesis with an en dash.
	// Accept that spelling so that the command can be pasted as is.
	if i := slices.IndexFunc(arguments, func(a string) bool { return strings.HasPrefix(a, "–-") }); i >= 0 && c.ArgsLenAtDash() < 0 {
		arguments[i] = "--" + strings.TrimPrefix(arguments[i], "–-")
		if err := c.Flags().Parse(arguments); err != nil {
			return err
		}
		arguments = c.Flags().Args()
	}
	f.Command = maelstromCommand(c, arguments)
	if err := f.chooseNodes(c.Flags()); err != nil {
		return err
	}
	for _, values := range [][]string{f.Nodes, f.Nemesis, f.ConsistencyModels} {
		for i := range values {
			values[i] = strings.TrimSpace(values[i])
		}
	}
	f.Args = arguments
	f.Log = c.ErrOrStderr()
	if !f.LogStderr && !f.LogNetSend && !f.LogNetRecv {
		f.Working = func(what string, details ...fmt.Stringer) func() {
			return showActivity(c.ErrOrStderr(), what, details...)
		}
	}
	ctx, stop := untilStopped()
	defer stop()
	report, err := maelstrom.Test(ctx, f.Options)
	if report == nil {
		return err
	}
	if f.json {
		err = errors.Join(err, json.NewEncoder(c.OutOrStdout()).Encode(report))
	} else {
		fmt.Fprint(c.OutOrStdout(), report.Text(func(verdict string) string { return paint(c.OutOrStdout(), verdict) }))
	}
	if err != nil {
		return err
	}
	return exitWith(report.Outcome)
}

// chooseNodes derives the node names from --node-count, --nodes-file and --nodes, using the same
// rules as Maelstrom.
func (f *maelstromFlags) chooseNodes(flags *pflag.FlagSet) (err error) {
	if flags.Changed("node-count") {
		f.Nodes, err = maelstrom.NodeNames(f.nodeCount)
		return err
	}
	if f.nodesFile == "" {
		return nil
	}
	names, err := os.ReadFile(f.nodesFile)
	if err != nil {
		return fmt.Errorf("--nodes-file: %w", err)
	}
	if !flags.Changed("nodes") {
		f.Nodes = nil
	}
	f.Nodes = append(strings.Fields(strings.TrimPrefix(string(names), "\ufeff")), f.Nodes...)
	return nil
}

// maelstromCommand returns a function that builds a command line for reproducing a run. The command
// line contains the current flags that affect the run, followed by the function's arguments.
func maelstromCommand(c *cobra.Command, arguments []string) func(more ...string) string {
	words := []string{"maelstrom", "test"}
	c.Flags().Visit(func(f *pflag.Flag) {
		switch list, isList := f.Value.(pflag.SliceValue); {
		case slices.Contains([]string{"seed", "seeds", "replay", "json", "shrink"}, f.Name) || f.Value.Type() == "bool":
		case isList:
			words = append(words, "--"+f.Name, strings.Join(list.GetSlice(), ","))
		default:
			words = append(words, "--"+f.Name, f.Value.String())
		}
	})
	if len(arguments) > 0 {
		arguments = append([]string{"--"}, arguments...)
	}
	return func(more ...string) string { return shell.Quorumlab(slices.Concat(words, more, arguments)...) }
}

func newMaelstromServe() *cobra.Command {
	var port int
	var dir string
	c := &cobra.Command{
		Use:   "serve",
		Short: "Browse the results of earlier tests",
		Long:  "Serve the results of earlier tests on localhost. You can also open report.html\ndirectly, without a server.",
		Args:  noArguments,
		RunE: func(c *cobra.Command, _ []string) error {
			store, err := os.OpenRoot(dir)
			if err != nil {
				return fmt.Errorf("--dir: %w; run a test first", err)
			}
			defer store.Close()
			listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
			if err != nil {
				return fmt.Errorf("--port: %w", err)
			}
			page := "latest/report.html"
			if _, err := store.Stat(page); err != nil { // some systems do not support symbolic links
				page = ""
			}
			fmt.Fprintf(c.OutOrStdout(), "Open http://%v/%s\n", listener.Addr(), page)
			return (&http.Server{Handler: http.FileServerFS(store.FS()), ReadHeaderTimeout: time.Minute}).Serve(listener)
		},
	}
	c.Flags().IntVarP(&port, "port", "p", 8080, "port to listen on")
	c.Flags().StringVar(&dir, "dir", "store", "`DIR` that contains the test results")
	return c
}

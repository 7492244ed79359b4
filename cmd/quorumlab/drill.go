package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorumlab/internal/tools/drill"
	"quorumlab/internal/tools/drill/machine"
	"quorumlab/sim"
)

// drillFlags holds the flags of the drill command.
type drillFlags struct {
	drill.Config
	seed        seed
	settings    map[string]string
	schedule    string
	print, json bool
}

const drillHelp = `Start the servers of a real broker on this computer, inject faults while clients
publish and consume, and check that every confirmed message arrives. FILE
describes a broker. These are built in, with their choices for --set:

  quorumlab   protocol=raft|paxos, client=amqp|mqtt|kafka
  rabbitmq    queue=quorum|classic
  mosquitto   save=periodically|always
  nats        sync=periodically|always

The same seed gives the same faults, but a real run can't be repeated exactly.

A description is a TOML file. --print shows one to copy. Its fields:

  command      the program and its arguments; it must stay in the foreground
  servers      how many to start (1)
  ports        names for the TCP ports of a server, on 127.0.0.1
  ready        a regular expression for what a server prints when it is ready;
               the drill also waits until messages pass through every server
  timeout      for the servers to start or recover ("2m")
  patience     how long newer messages must overtake a missing one before it
               counts as lost ("60s")
  needs        other programs that must be installed
  install      how to install them
  advice       what to print after a loss
  [files]      names and contents of files to write into {{dir}}
  [env]        environment variables
  [settings]   the choices for --set, with the default first
  [helper]     command and ports of a program that gets no faults, such as epmd
  [client]     protocol: amqp, mqtt or kafka; port: a name from ports; user,
               password; arguments: a table for the AMQP queue or Kafka topic;
               queue_rules: check AMQP's priorities, expiry and length limits

Commands, files, variables and the client's texts are Go templates:

  {{data}}     the server's data folder, in which it runs; only this loses power
  {{dir}}      its folder for other files; {{here}} is that of the description
  {{id}}       its number, from 1; {{range servers}}{{.}}{{end}} lists all
  {{port "a"}} its port with that name; {{port "a" 2}} is that of server 2
  {{setting "a"}}, {{secret}} (a random password), {{quorumlab}} (this program)

Exit codes: 0 ok, 1 violation, 2 bad input or the broker is not installed, 3 no
verdict: the cluster didn't start or recover, or a fault had no effect.`

func newDrill() *cobra.Command {
	var f drillFlags
	c := &cobra.Command{
		Use:   "drill BROKER|FILE",
		Short: "Find out what a real broker loses when it is killed or loses power",
		Long:  drillHelp,
		Example: `  quorumlab drill rabbitmq --for 60s
  quorumlab drill rabbitmq --set queue=classic --faults power --for 10s
  quorumlab drill mosquitto --print > my-broker.toml`,
		Args: func(_ *cobra.Command, arguments []string) error {
			if len(arguments) != 1 {
				return fmt.Errorf("drill takes one broker: a description file, or one of %s", strings.Join(drill.Brokers(), ", "))
			}
			return nil
		},
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
			return drill.Brokers(), cobra.ShellCompDirectiveDefault
		},
		RunE: func(c *cobra.Command, arguments []string) error { return f.run(c, arguments[0]) },
	}
	flags := c.Flags()
	flags.DurationVar(&f.Length, "for", time.Minute, "`TIME` for the faults; the drill also waits for servers to start and recover")
	flags.StringSliceVar(&f.Faults, "faults", nil, "`KINDS` of faults: kill, pause, partition, power (default: all that are possible)")
	flags.StringVar(&f.schedule, "schedule", "", "`FILE` with the faults, instead of --for and --faults")
	flags.StringToStringVar(&f.settings, "set", nil, "choose a setting of the description: `NAME=VALUE`; repeatable")
	flags.Lookup("set").DefValue = "" // otherwise the help shows the default as []
	flags.StringVar(&f.Out, "out", "out", "write the page, the history, the faults and the servers' output to `DIR`")
	flags.BoolVar(&f.KeepData, "keep", false, "keep the data of the servers")
	flags.BoolVar(&f.print, "print", false, "only print the description")
	flags.BoolVar(&f.json, "json", false, "print one JSON object")
	seedFlag(c, &f.seed)
	_ = c.RegisterFlagCompletionFunc("faults", words(drill.Faults))
	return c
}

func (f *drillFlags) run(c *cobra.Command, broker string) (err error) {
	out, changed := c.OutOrStdout(), c.Flags().Changed
	switch {
	case f.print && c.Flags().NFlag() > 1:
		return errors.New("--print: leave out the other flags")
	case f.print:
		text, err := drill.Text(broker)
		_, failed := out.Write(text)
		return errors.Join(err, failed)
	case f.Length < drill.Shortest || f.Length > drill.Longest:
		return fmt.Errorf("--for: want %v to %v", drill.Shortest, drill.Longest)
	case changed("faults") && len(f.Faults) == 0:
		return errors.New("--faults: want some of kill, pause, partition and power")
	case f.Out == "":
		return errors.New("--out: want a folder")
	case changed("schedule") && (changed("for") || changed("faults")):
		return errors.New("--schedule: leave out --for and --faults")
	case changed("schedule"):
		if f.Schedule, err = readDrillSchedule(f.schedule); err != nil {
			return fmt.Errorf("--schedule: %w", err)
		}
	}
	if f.Broker, err = drill.Load(broker, f.settings); err != nil {
		return err
	}
	f.Seed = uint64(f.seed)
	if f.json {
		f.Progress = c.ErrOrStderr()
	} else {
		f.Progress = out
	}
	ctx, stop := untilStopped()
	defer stop()
	r, err := drill.Run(ctx, f.Config)
	if r == nil {
		return err
	}
	if f.json {
		err = errors.Join(err, json.NewEncoder(out).Encode(r))
	} else {
		printDrill(out, r, err == nil)
	}
	if err != nil {
		return err
	}
	return exitWith(r.Outcome)
}

func readDrillSchedule(path string) (sim.Schedule, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	schedule, err := sim.ReadSchedule(file)
	// Return a non-nil slice, because nil would mean that no schedule was specified.
	return append(sim.Schedule{}, schedule...), err
}

func printDrill(out io.Writer, r *drill.Result, withFiles bool) {
	fmt.Fprintln(out, strings.Join(r.Sentences, "\n"))
	if withFiles && len(r.Files) > 0 {
		fmt.Fprintf(out, "The seed %d gives the same faults again, but a real run can't be repeated exactly.\n", r.Seed)
		fmt.Fprintf(out, "To see it, open %s. The history and the servers' output are beside it.\n", r.Files[0])
	}
	if withFiles && r.Data != "" {
		fmt.Fprintf(out, "The data and logs of the servers are in %s.\n", r.Data)
	}
}

// newKeeper returns the hidden command that a drill uses to launch and supervise each server
// process.
func newKeeper() *cobra.Command {
	return &cobra.Command{
		Use: machine.Command, Hidden: true, Args: noArguments,
		RunE: func(c *cobra.Command, _ []string) error { return machine.Keep(c.InOrStdin(), c.OutOrStdout()) },
	}
}

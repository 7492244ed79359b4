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

const drillHelp = `Start a real broker's servers on this machine, inject faults while clients
publish and consume, and check that every confirmed message is delivered. FILE
is a broker description. The built-in brokers and their --set options are:

  quorumlab   protocol=raft|paxos, client=amqp|mqtt|kafka
  rabbitmq    queue=quorum|classic
  mosquitto   save=periodically|always
  nats        sync=periodically|always

The same seed injects the same faults, but real runs are not deterministic.

A broker description is a TOML file. Use --print to get a built-in description
as a starting point. The fields are:

  command      the program and its arguments; it must stay in the foreground
  servers      number of servers to start (default 1)
  ports        names for each server's TCP ports, on 127.0.0.1
  ready        a regular expression that matches a server's output once it is
               ready; the drill also waits until every server delivers messages
  timeout      time limit for the servers to start or recover (default "2m")
  patience     how long newer messages must keep arriving before a missing
               message is considered lost (default "60s")
  needs        other programs that must be installed
  install      installation instructions for the required programs
  advice       text to print if messages are lost
  [files]      names and contents of files to create in {{dir}}
  [env]        environment variables
  [settings]   allowed values for --set, with the default first
  [helper]     command and ports of a program exempt from faults, such as epmd
  [client]     protocol: amqp, mqtt or kafka; port: a name from ports; user,
               password; arguments: a table for the AMQP queue or Kafka topic;
               queue_rules: check AMQP priorities, expiry and length limits

Commands, files, environment variables and client fields are Go templates:

  {{data}}     the server's data directory and working directory; power
               failures affect only this directory
  {{dir}}      the server's directory for other files
  {{here}}     the directory that contains the description
  {{id}}       the server's ID, from 1; {{range servers}}{{.}}{{end}} lists all
  {{port "a"}} the server's port named "a"; {{port "a" 2}} is server 2's port
  {{setting "a"}}, {{secret}} (a random password), {{quorumlab}} (this program)

Exit codes: 0 ok, 1 violation, 2 bad input or broker not installed, 3 no verdict
(the cluster did not start or recover, or a fault had no effect).`

func newDrill() *cobra.Command {
	var f drillFlags
	c := &cobra.Command{
		Use:   "drill BROKER|FILE",
		Short: "Test whether a real broker loses messages in crashes or power loss",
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
	flags.DurationVar(&f.Length, "for", time.Minute, "inject faults for `TIME`, excluding startup and recovery")
	flags.StringSliceVar(&f.Faults, "faults", nil, "`KINDS` of fault to inject: kill, pause, partition, power (default: all that are supported)")
	flags.StringVar(&f.schedule, "schedule", "", "read the faults from `FILE` instead of using --for and --faults")
	flags.StringToStringVar(&f.settings, "set", nil, "set an option from the broker description, as `NAME=VALUE`; repeatable")
	flags.Lookup("set").DefValue = "" // otherwise the help shows the default as []
	flags.StringVar(&f.Out, "out", "out", "write the report, history, faults and server logs to `DIR`")
	flags.BoolVar(&f.KeepData, "keep", false, "keep the servers' data directories")
	flags.BoolVar(&f.print, "print", false, "print the broker description and exit")
	flags.BoolVar(&f.json, "json", false, "print the result as JSON")
	seedFlag(c, &f.seed)
	_ = c.RegisterFlagCompletionFunc("faults", words(drill.Faults))
	return c
}

func (f *drillFlags) run(c *cobra.Command, broker string) (err error) {
	out, changed := c.OutOrStdout(), c.Flags().Changed
	switch {
	case f.print && c.Flags().NFlag() > 1:
		return errors.New("--print: cannot be combined with other flags")
	case f.print:
		text, err := drill.Text(broker)
		_, failed := out.Write(text)
		return errors.Join(err, failed)
	case f.Length < drill.Shortest || f.Length > drill.Longest:
		return fmt.Errorf("--for: want a duration between %v and %v", drill.Shortest, drill.Longest)
	case changed("faults") && len(f.Faults) == 0:
		return errors.New("--faults: want one or more of kill, pause, partition and power")
	case f.Out == "":
		return errors.New("--out: want a directory")
	case changed("schedule") && (changed("for") || changed("faults")):
		return errors.New("--schedule: cannot be combined with --for or --faults")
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
	// Return a non-nil slice even if the file lists no faults, because nil would mean that the user
	// specified no fault schedule.
	return append(sim.Schedule{}, schedule...), err
}

func printDrill(out io.Writer, r *drill.Result, withFiles bool) {
	fmt.Fprintln(out, strings.Join(r.Sentences, "\n"))
	if withFiles && len(r.Files) > 0 {
		fmt.Fprintf(out, "Seed %d injects the same faults again, but real runs are not deterministic.\n", r.Seed)
		fmt.Fprintf(out, "For details, open %s. The history and server logs are in the same directory.\n", r.Files[0])
	}
	if withFiles && r.Data != "" {
		fmt.Fprintf(out, "The servers' data and logs are in %s.\n", r.Data)
	}
}

// newKeeper returns the hidden subcommand that "quorumlab drill" runs to launch and supervise each
// server process of the broker under test.
func newKeeper() *cobra.Command {
	return &cobra.Command{
		Use: machine.Command, Hidden: true, Args: noArguments,
		RunE: func(c *cobra.Command, _ []string) error { return machine.Keep(c.InOrStdin(), c.OutOrStdout()) },
	}
}

package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"quorumlab/internal/server"
	"quorumlab/internal/text/names"
	"quorumlab/mq/broker"
)

// serveOptions holds the flags of the serve command.
type serveOptions struct {
	server.Config
	definitions string
	drill       time.Duration
	addresses   map[string]*string // listen address for each client protocol, keyed by flag name
	explicit    map[string]bool    // flags that were set on the command line
}

func newServe() *cobra.Command {
	o := serveOptions{addresses: make(map[string]*string)}
	child := false
	c := &cobra.Command{
		Use:   "serve",
		Short: "Run a replicated message queue for real clients",
		Long: `Run a replicated message queue for AMQP (RabbitMQ), MQTT and Kafka clients. By
default, three servers run in this process. Press Ctrl-C to stop them; their
data persists across restarts. See docs/server/serve.md for the manual.

With --id and --peers, this process runs only one server. Start the other
servers in the same way, each with its own data directory. With --join, a new
server replaces the existing server that --peers omits.

By default, the servers accept connections only from this machine. Listening on
an externally reachable address requires --users and --tls, or --insecure for
testing in a container. With --peers, --users also requires --tls or --insecure.

--drill tests the queue on this machine. It starts a separate three-server
cluster and kills servers while clients are active. It then checks that no
confirmed message was lost, and that priorities, expiry and length limits held.

Exit codes: 0 stopped with Ctrl-C, 2 bad input or server failure. With --drill:
0 ok, 1 violation, 3 no verdict.`,
		Example: `  quorumlab serve --dir data
  quorumlab serve --dir data2 --id 2 --peers 1=:7001,2=:7002,3=:7003
  quorumlab serve --drill 60s`,
		Args: noArguments,
		RunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("drill") {
				return o.startDrill(c)
			}
			shrinkThreadStacks()
			o.explicit = make(map[string]bool)
			c.Flags().Visit(func(f *pflag.Flag) { o.explicit[f.Name] = true })
			ctx, stop := untilStopped()
			defer stop()
			if child {
				ctx = untilEOF(ctx, c.InOrStdin())
			}
			return o.run(ctx, c.OutOrStdout())
		},
	}
	c.Flags().StringVar(&o.Dir, "dir", "quorumlab-data", "store the data in `DIR`")
	c.Flags().StringVar(&o.Protocol, "protocol", "raft", "replication protocol: raft or paxos")
	c.Flags().IntVar(&o.ID, "id", 0, "ID of the server that this process runs; requires --peers")
	c.Flags().StringSliceVar(&o.Peers, "peers", nil, "comma-separated `ID=ADDRESS` pairs for all servers; requires --id")
	c.Flags().BoolVar(&o.Join, "join", false, "join an existing cluster and change its membership to the servers in --peers")
	c.Flags().StringVar(&o.Users, "users", "", "`FILE` with one user per line: a name and a password, separated by a space")
	c.Flags().StringVar(&o.TLS, "tls", "", "encrypt all connections with cert.pem, key.pem and ca.pem from `DIR`")
	c.Flags().BoolVar(&o.Insecure, "insecure", false, "allow remote connections or other servers without --users or --tls; for testing only")
	c.Flags().StringVar(&o.definitions, "definitions", "", "import virtual hosts, queues, exchanges and bindings from a RabbitMQ definitions `FILE`")
	c.Flags().Var((*memoryLimit)(&o.Memory), "memory", "target `SIZE` for this process's memory, such as 256MiB (default 2GiB, or half of the system's limit)")
	c.Flags().DurationVar(&o.drill, "drill", 0, "kill servers for `TIME` while clients are active, then check the queue")
	c.Flags().BoolVar(&child, withParent, false, "stop when standard input is closed")
	_ = c.Flags().MarkHidden(withParent)
	for _, d := range listenerFlags {
		o.addresses[d.Flag] = c.Flags().String(d.Flag, d.At("127.0.0.1").Address, "listen `ADDRESS` for "+d.Name+" clients, or \"none\"")
	}
	c.Flags().StringVar(&o.Advertise, "kafka-advertise", "", "`HOST:PORT` to advertise to Kafka clients, if it differs from --kafka")
	_ = c.RegisterFlagCompletionFunc("protocol", words(broker.Protocols))
	return c
}

// slowStart is how long the serve command waits for the queue to become ready before it explains
// the delay. It exceeds the 2 s for which a single server listens for servers that have joined it.
const slowStart = 3 * time.Second

// describeWait returns a message that explains why the queue is not ready yet.
func (o *serveOptions) describeWait(s *server.Server) string {
	if s.IsJoining() {
		return "Waiting to join the cluster. This requires a majority of its servers, and takes longer if the queue holds a lot of data."
	}
	if len(o.Peers) > 1 {
		return "Waiting for the other servers in --peers. A new cluster needs all of its servers, and an existing cluster needs a majority."
	}
	return "Waiting for a majority of the servers."
}

// run serves the queue until ctx is done or a server fails.
func (o *serveOptions) run(ctx context.Context, out io.Writer) error {
	definitions, err := o.readDefinitions(ctx)
	if err != nil {
		return err
	}
	config := o.Config
	config.Ports = o.ports()
	config.Prepare = func(ctx context.Context, q *broker.Server) error { return importDefinitions(ctx, definitions, q) }
	s, err := server.Start(ctx, config)
	if err != nil {
		return err
	}
	slow, ready := time.After(slowStart), s.Ready()
	for {
		select {
		case <-slow:
			fmt.Fprintln(out, o.describeWait(s))
		case <-ready:
			slow, ready = nil, nil
			printDefinitions(out, definitions)
			fmt.Fprintf(out, "The queue is ready: %s, replicated with %s, data in %s.\n", names.Count(s.Size(), "server"), o.Protocol, o.Dir)
			o.printConnectionHelp(out, s.Listeners())
			printDisabledPorts(out, s.DisabledPorts())
			fmt.Fprintln(out, "\nPress Ctrl-C to stop.")
		case <-ctx.Done():
			return s.Stop()
		case err := <-s.Failed():
			_ = s.Stop() // Stop would return the same error
			return err
		}
	}
}

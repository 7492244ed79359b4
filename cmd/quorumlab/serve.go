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
		Long: `Run a message queue on this computer, for clients of RabbitMQ (AMQP), MQTT and
Kafka. Three servers in this process replicate it. Stop them with Ctrl-C. The
next start continues with their data. docs/server/serve.md has the manual.

With --id and --peers, this process runs only one of the servers. Start the
others in the same way, each with its own folder. With --join, a new server
takes the place of the one that --peers leaves out.

By default, only this computer can connect. An address that other machines can
reach needs --users and --tls, or --insecure for a test in a container.

--drill tests the queue on this computer. It starts three servers of its own,
kills them while clients work, and checks that no confirmed message is lost and
that priorities, expiry and length limits still hold.

Exit codes: 0 stopped with Ctrl-C, 2 bad input or a server has failed. With
--drill: 0 ok, 1 violation, 3 no verdict.`,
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
	c.Flags().StringVar(&o.Dir, "dir", "quorumlab-data", "`DIR` for the data")
	c.Flags().StringVar(&o.Protocol, "protocol", "raft", "protocol that replicates the queue: raft or paxos")
	c.Flags().IntVar(&o.ID, "id", 0, "number of the server that this process runs; needs --peers")
	c.Flags().StringSliceVar(&o.Peers, "peers", nil, "`ID=ADDRESS` of every server, separated by commas; needs --id")
	c.Flags().BoolVar(&o.Join, "join", false, "join an existing cluster, which then has the servers in --peers")
	c.Flags().StringVar(&o.Users, "users", "", "`FILE` with a name, a space and a password on each line")
	c.Flags().StringVar(&o.TLS, "tls", "", "`DIR` with cert.pem, key.pem and ca.pem, to encrypt all connections")
	c.Flags().BoolVar(&o.Insecure, "insecure", false, "let other machines connect without --users or --tls; only for tests")
	c.Flags().StringVar(&o.definitions, "definitions", "", "`FILE` from RabbitMQ with virtual hosts, queues, exchanges and bindings to declare")
	c.Flags().Var((*memoryLimit)(&o.Memory), "memory", "limit the memory of this process to `SIZE`, such as 256MiB (default 2GiB, or half of what the system allows)")
	c.Flags().DurationVar(&o.drill, "drill", 0, "kill servers for this `TIME` while clients work, then check the queue")
	c.Flags().BoolVar(&child, withParent, false, "stop when the standard input ends")
	_ = c.Flags().MarkHidden(withParent)
	for _, d := range listenerFlags {
		o.addresses[d.Flag] = c.Flags().String(d.Flag, d.At("127.0.0.1").Address, "`ADDRESS` for "+d.Name+" clients, or none")
	}
	c.Flags().StringVar(&o.Advertise, "kafka-advertise", "", "`HOST:PORT` at which Kafka clients reach this process, if it differs from --kafka")
	_ = c.RegisterFlagCompletionFunc("protocol", words(broker.Protocols))
	return c
}

// slowStart is how long the serve command waits for the queue to become ready before it explains
// the delay.
const slowStart = 2 * time.Second

// describeWait returns a message that explains why the queue is not ready yet.
func (o *serveOptions) describeWait(s *server.Server) string {
	if s.IsJoining() {
		return "Waiting to join the cluster. That needs a majority of its servers, and takes longer if the queue has much data."
	}
	const waiting = "Waiting for a majority of the servers."
	if len(o.Peers) > 1 {
		return waiting + " Start the others in --peers if they don't run yet."
	}
	return waiting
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
			fmt.Fprintln(out, "\nStop it with Ctrl-C.")
		case <-ctx.Done():
			return s.Stop()
		case err := <-s.Failed():
			_ = s.Stop() // Stop would return the same error
			return err
		}
	}
}

package main

import (
	"context"
	"fmt"
	"io"

	"quorumlab/internal/server/management"
	"quorumlab/mq/broker"
)

// readDefinitions reads and checks the file of --definitions. It returns nil if there is none.
func (o *serveOptions) readDefinitions(ctx context.Context) (*management.Definitions, error) {
	if o.definitions == "" {
		return nil, nil
	}
	d, err := management.ReadDefinitions(context.WithoutCancel(ctx), o.definitions)
	if err != nil {
		return nil, fmt.Errorf("--definitions: %w", err)
	}
	return d, nil
}

// importDefinitions declares the definitions, if there are any, until the context is done.
func importDefinitions(ctx context.Context, d *management.Definitions, q *broker.Server) error {
	if d == nil {
		return nil
	}
	imported := make(chan error, 1)
	go func() { imported <- d.Import(ctx, q) }() // it may wait for a majority
	select {
	case <-ctx.Done():
		return ctx.Err()
	case err := <-imported:
		if err != nil {
			return fmt.Errorf("--definitions: %w", err)
		}
		return nil
	}
}

func printDefinitions(out io.Writer, d *management.Definitions) {
	if d == nil {
		return
	}
	fmt.Fprintf(out, "Imported definitions: queues (%d), exchanges (%d), bindings (%d).\n", len(d.Queues), len(d.Exchanges), len(d.Bindings))
	for _, what := range d.Skipped {
		fmt.Fprintf(out, "  Skipped: %s.\n", what)
	}
}

package main

import (
	"context"
	"fmt"
	"io"

	"quorumlab/internal/server/management"
	"quorumlab/mq/broker"
)

// readDefinitions reads and validates the file named by --definitions. It returns nil if the flag
// is not set.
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

// importDefinitions declares the queues, exchanges and bindings in d, if d is not nil. It returns
// early if ctx is done.
func importDefinitions(ctx context.Context, d *management.Definitions, q *broker.Server) error {
	if d == nil {
		return nil
	}
	imported := make(chan error, 1)
	go func() { imported <- d.Import(ctx, q) }() // Import may block until a majority is available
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

// Command hunter searches for a failing seed and shrinks the run. Its only argument is a
// JSON-encoded [hunt.Search]. "quorumlab bugs" rebuilds it for every planted bug, so it imports as
// few packages as possible.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"quorumlab/internal/tools/hunt"
)

func main() {
	go exitWithParent()
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(hunt.ExitError)
	}
}

func run(arguments []string) error {
	if len(arguments) != 1 {
		return errors.New("this program is for internal use by quorumlab bugs")
	}
	var search hunt.Search
	if err := json.Unmarshal([]byte(arguments[0]), &search); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return search.Run(ctx, os.Stdout)
}

// exitWithParent exits the process when standard input is closed, which happens when the parent
// exits or is killed.
func exitWithParent() {
	_, _ = io.Copy(io.Discard, os.Stdin)
	os.Exit(3)
}

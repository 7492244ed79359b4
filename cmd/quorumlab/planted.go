package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"quorumlab/internal/text/names"
	"quorumlab/internal/tools/hunt"
	"quorumlab/scenarios/planted"
)

// plantedBug is the name of the bug planted in this build, or empty in a normal build. It is set by
// a generated file that is compiled in along with the bug.
var plantedBug string

// bugNamed looks up a bug by name in the patch directory dir, or among the built-in bugs if dir is
// empty.
func bugNamed(name, dir string) (planted.Bug, error) {
	known, err := bugsIn(dir)
	if i := slices.IndexFunc(known, func(b planted.Bug) bool { return b.Name == name }); i >= 0 {
		return known[i], nil
	}
	if err != nil {
		return planted.Bug{}, err
	}
	var all []string
	for _, b := range known {
		all = append(all, b.Name)
	}
	return planted.Bug{}, fmt.Errorf("unknown bug %q; %s", name, names.Suggest(name, all))
}

// bugsIn returns the bugs in the patch directory dir, or the built-in bugs if dir is empty. If some
// patches are unreadable, it returns the remaining bugs along with the error.
func bugsIn(dir string) ([]planted.Bug, error) {
	if dir == "" {
		return planted.All()
	}
	known, err := planted.ReadDir(dir)
	if err != nil {
		err = fmt.Errorf("--dir: %w", err)
	}
	return known, err
}

// unpackSource extracts this program's embedded source into a temporary directory. The caller must
// remove the work directory.
func unpackSource() (work, root string, err error) {
	if work, err = os.MkdirTemp("", "quorumlab-"); err != nil {
		return "", "", err
	}
	if root, err = planted.Unpack(work); err != nil {
		os.RemoveAll(work)
	}
	return work, root, err
}

// runWithBug builds a copy of this program with the named bug planted, and runs it with the given
// arguments.
func runWithBug(c *cobra.Command, name, dir string, arguments []string) error {
	bug, err := bugNamed(name, dir)
	if err != nil {
		return err
	}
	work, root, err := unpackSource()
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	ctx, stop := untilStopped()
	defer stop()
	program, err := bug.Build(ctx, root, work)
	if err != nil {
		return err
	}
	child := hunt.Command(ctx, program, arguments...)
	child.Args[0] = os.Args[0] // so that commands suggested by the child refer to this program
	child.Stdin = c.InOrStdin()
	child.Stdout = c.OutOrStdout()
	child.Stderr = c.ErrOrStderr()
	err = child.Run()
	var exit *exec.ExitError
	switch {
	case errors.As(err, &exit) && exit.ExitCode() > 0:
		return verdictError(exit.ExitCode()) // the child has already printed the reason
	case child.ProcessState != nil && child.ProcessState.Success():
		return nil // the child succeeded, even if it was interrupted
	case ctx.Err() != nil:
		return ctx.Err()
	}
	return err
}

// sameArguments reconstructs the current subcommand and its flags, followed by arguments, so that
// the command can be forwarded to another build.
func sameArguments(c *cobra.Command, arguments ...string) []string {
	line := []string{c.Name()}
	c.Flags().Visit(func(f *pflag.Flag) {
		line = append(line, "--"+f.Name+"="+f.Value.String())
	})
	return append(append(line, "--"), arguments...)
}

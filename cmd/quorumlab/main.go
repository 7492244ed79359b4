// Command quorumlab runs scenarios, compares protocols and draws plots. Run it without arguments
// for a list of commands to try first.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"quorumlab/internal/text/names"
	"quorumlab/internal/text/shell"
	"quorumlab/internal/tools/cli"
)

// Exit codes.
const (
	exitOK        = 0
	exitViolation = 1
	exitUsage     = 2 // bad input, or a file could not be written
	exitUnknown   = 3 // no verdict: timed out or interrupted
)

// exitCodes is the paragraph about exit codes in the help text of commands that produce a verdict.
const exitCodes = `Exit codes: 0 ok, 1 violation, 2 bad input, 3 no verdict (timed out or
interrupted).`

// programName is the command with which the user invoked this program. It is the prefix of every
// command line that the program suggests.
var programName = shell.Quorumlab()

func main() {
	os.Exit(run(os.Args[1:], os.Stdout, os.Stderr))
}

// run executes one command line and returns the exit code.
func run(arguments []string, out, errOut io.Writer) int {
	root := newRoot(out, errOut)
	root.SetArgs(withTwoHyphens(arguments))
	return exitCode(root.Execute(), errOut)
}

// exitCode returns the exit code for a command's error. It prints err to errOut unless err is nil
// or a verdictError.
func exitCode(err error, errOut io.Writer) int {
	var verdict verdictError
	switch {
	case err == nil:
		return exitOK
	case errors.As(err, &verdict):
		return int(verdict)
	case errors.Is(err, context.Canceled):
		err = cli.ErrInterrupted
	}
	fmt.Fprintf(errOut, "quorumlab: %v\n", err)
	if errors.Is(err, cli.ErrInterrupted) {
		return exitUnknown
	}
	return exitUsage
}

// verdictError is an exit code that is returned without an error message. It indicates that the
// command ran successfully, but the verdict was not ok.
type verdictError int

func (verdictError) Error() string { return "the verdict is not ok" }

func newRoot(out, errOut io.Writer) *cobra.Command {
	root := &cobra.Command{
		Use:         "quorumlab",
		Annotations: map[string]string{cobra.CommandDisplayNameAnnotation: programName},
		Short:       "A laboratory for consensus: run Paxos and Raft with faults and check the results",
		Long: `Quorumlab runs Raft, Paxos and message queues on simulated machines, injects
faults, and checks the results. The same seed always produces the same run.

To get started, run "quorumlab play", which serves an interactive cluster and
the course for your browser.

To test a protocol, choose a scenario from "quorumlab list" and run it with
--out DIR. This writes a report that shows the run event by event.

If a run fails, --out DIR also writes a replay file. Use the replay command to
reproduce the failure, and the shrink command to find a minimal failing run.

` + exitCodes + `
Set NO_COLOR=1 to disable colours.`,
		Example: `  quorumlab play
  quorumlab list
  quorumlab run leader-crash --protocol raft --seed 7 --out out
  quorumlab compare`,
		Version:           version(),
		SilenceErrors:     true,
		SilenceUsage:      true,
		PersistentPreRunE: checkLimits,
		Args: func(c *cobra.Command, arguments []string) error {
			if len(arguments) > 0 {
				var commands []string
				for _, c := range c.Commands() {
					commands = append(commands, c.Name())
				}
				return withSuggestions(fmt.Errorf("%q is not a command", arguments[0]), arguments[0], commands, c)
			}
			return nil
		},
		RunE: func(c *cobra.Command, _ []string) error { return printFirstSteps(c.OutOrStdout()) },
	}
	root.SetOut(out)
	root.SetErr(errOut)
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		var flags []string
		c.Flags().VisitAll(func(f *pflag.Flag) { flags = append(flags, "--"+f.Name) })
		if missing, ok := errors.AsType[*pflag.NotExistError](err); ok {
			// single-hyphen flag, as accepted by go test
			if name, _, _ := strings.Cut(missing.GetSpecifiedShortnames(), "="); c.Flags().Lookup(name) != nil {
				return fmt.Errorf("-%s: use --%[1]s, with two hyphens", name)
			}
			if len(missing.GetSpecifiedName()) > 1 {
				return withSuggestions(err, "--"+missing.GetSpecifiedName(), flags, c)
			}
		}
		return fmt.Errorf("%w; see %s --help", explainFlagError(err), c.CommandPath())
	})
	root.SetVersionTemplate("quorumlab {{.Version}}\n")
	root.SetUsageTemplate(strings.ReplaceAll(root.UsageTemplate(), ".FlagUsages ", " | flagUsages "))
	root.AddCommand(newList(), newRun(), newReplay(), newShrink(), newWhen(), newBugs(), newControl(), newCompare(), newExperiment(), interruptible(newStory()), interruptible(newCheck()), interruptible(newExplore()), newMerge(), newPlay(), newGrade(), newMaelstrom(), newTest(), newServe(), newDrill(), newKeeper())
	readDecimals(root)
	completeFlags(root.Commands())
	groupCommands(root)
	configureBuiltins(root)
	fixExamples(append(root.Commands(), root))
	return root
}

// printFirstSteps prints a few suggested commands for new users.
func printFirstSteps(w io.Writer) error {
	_, err := fmt.Fprintf(w, `Quorumlab runs Raft and Paxos on simulated machines and injects faults. Try:

  crash some servers   %[1]s play
  Raft or Paxos?       %[1]s compare
  see a classic bug    %[1]s story figure-8
  search for new bugs  %[1]s run swarm --seeds 200

All commands: %[1]s --help
`, programName)
	return err
}

// helpColumns is the maximum line width of the help text.
const helpColumns = 80

// fixExamples replaces "quorumlab" in each command's examples with programName, so that the
// examples match the way the user invoked the program.
func fixExamples(commands []*cobra.Command) {
	for _, c := range commands {
		c.Example = exampleLine.ReplaceAllLiteralString(c.Example, "  "+programName+" ")
	}
}

var exampleLine = regexp.MustCompile(`(?m)^  quorumlab `)

// configureBuiltins customises cobra's built-in help and completion commands. It replaces their
// help text and makes them reject unknown arguments, as the other commands do.
func configureBuiltins(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	for _, c := range root.Commands() {
		switch c.Name() {
		case "help":
			c.Short = "Show help for a command"
			c.Long = "Show help for a command."
			c.Example = "  quorumlab help run"
			c.Args = func(_ *cobra.Command, arguments []string) error {
				if found, _, err := root.Find(arguments); err != nil || len(arguments) > 0 && found == root {
					return fmt.Errorf("%q is not a command; see %s --help", strings.Join(arguments, " "), programName)
				}
				return nil
			}
		case "completion":
			c.Short = "Print a shell completion script"
			// Cobra does not validate Args unless the command has a run function.
			c.RunE = func(c *cobra.Command, _ []string) error { return c.Help() }
			c.Example = `  source <(quorumlab completion bash)
  source <(quorumlab completion zsh)
  quorumlab completion powershell | Out-String | Invoke-Expression
  quorumlab completion fish > ~/.config/fish/completions/quorumlab.fish`
			c.Args = func(_ *cobra.Command, arguments []string) error {
				if len(arguments) > 0 {
					return fmt.Errorf("unknown shell %q; want bash, fish, powershell or zsh", arguments[0])
				}
				return nil
			}
		}
	}
}

// withSuggestions extends the error for an unknown command or flag with any similar names and a
// pointer to the help.
func withSuggestions(err error, word string, known []string, c *cobra.Command) error {
	if similar := names.Similar(word, known); similar != "" {
		return fmt.Errorf("%w; %s See %s --help", err, similar, c.CommandPath())
	}
	return fmt.Errorf("%w; see %s --help", err, c.CommandPath())
}

var badValue = regexp.MustCompile(`^invalid argument (".*") for "(?:-., )?(--\S+)" flag: (.*)$`)

// explainFlagError rewrites pflag's "invalid argument" error in the form of our other errors, which
// start with the flag. Other errors are returned unchanged.
func explainFlagError(err error) error {
	m := badValue.FindStringSubmatch(err.Error())
	if m == nil {
		return err
	}
	hint := m[3]
	if wanted, found := strings.CutPrefix(hint, "must be "); found {
		hint = "want " + wanted
	}
	return fmt.Errorf("%s: invalid value %s; %s", m[2], m[1], hint)
}

package main

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
	"time"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/text/intflag"
	"quorumlab/lab"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// seed is the pflag.Value for the --seed flag.
type seed uint64

func (s *seed) String() string { return strconv.FormatUint(uint64(*s), 10) }
func (s *seed) Type() string   { return "number" }

func (s *seed) Set(text string) error {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return fmt.Errorf("want an integer between 0 and %d", uint64(1<<64-1))
	}
	*s = seed(n)
	return nil
}

func seedFlag(c *cobra.Command, s *seed) {
	*s = 1
	c.Flags().Var(s, "seed", "seed for all random choices")
}

// readDecimals makes the integer flags of c and its subcommands read 010 as ten, like --seed.
func readDecimals(c *cobra.Command) {
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if strings.HasPrefix(strings.TrimPrefix(f.Value.Type(), "u"), "int") {
			f.Value = &intflag.Decimal{Value: f.Value}
		}
	})
	for _, subcommand := range c.Commands() {
		readDecimals(subcommand)
	}
}

func init() { cobra.AddTemplateFunc("flagUsages", flagUsages) }

// flagUsages returns the help text for flags, wrapped to the terminal width. It hides each value's
// IsBoolFlag method, which would make pflag print "[=true|false]" after the flag's name.
func flagUsages(flags *pflag.FlagSet) string {
	plain := pflag.FlagSet{SortFlags: flags.SortFlags}
	flags.VisitAll(func(f *pflag.Flag) {
		shown := *f
		if f.Value.Type() == "bool" {
			shown.Value = struct{ pflag.Value }{f.Value}
		}
		plain.AddFlag(&shown)
	})
	return plain.FlagUsagesWrapped(helpColumns)
}

// setUsage is the help text for the --set flag.
const setUsage = "override a setting or swarm field, as `NAME=VALUE`; repeatable"

// artifactFlags holds the flags that control which reports and files are produced for a run.
type artifactFlags struct {
	out     string
	trace   bool
	details bool
	window  lab.Window
	at      position
}

// position is the pflag.Value for the --at flag. It identifies a point in a run, either by virtual
// time or by a name such as election:2.
type position struct {
	text string
	at   *time.Duration // receives the value if it is a virtual time
}

// Type implements pflag.Value. It returns "duration" so that checkLimits rejects a time that is too
// large.
func (p *position) Type() string { return "duration" }

func (p *position) String() string {
	if p.text == "" && p.at != nil {
		return p.at.String()
	}
	return cmp.Or(p.text, "0s")
}

// Set implements pflag.Value.
func (p *position) Set(text string) error {
	at, err := time.ParseDuration(text)
	if err == nil {
		p.text, *p.at = "", at
		return nil
	}
	if _, err := recording.ParseLink("steady/raft/1?at=" + text); err != nil {
		return errors.New("want a time such as 2.1s, or a position such as election:2, crash, fault:2 or end:2")
	}
	p.text = text
	return nil
}

// find returns the time window for the run's space-time diagram. If --at is a named position, find
// resolves it to a virtual time.
func (f *artifactFlags) find(r *lab.Result) (lab.Window, error) {
	w := f.window
	if f.at.text == "" {
		return w, nil
	}
	at, err := recording.Record(r.Scenario, r.Protocol, r.Seed).Find(f.at.text)
	if err != nil {
		return w, fmt.Errorf("--%w", err)
	}
	w.At = at.At
	return w, nil
}

func (f *artifactFlags) add(c *cobra.Command) {
	detailsFlag(c, &f.details)
	c.Flags().StringVar(&f.out, "out", "", "write the report, history, faults and plots to `DIR`")
	c.Flags().BoolVar(&f.trace, "trace", false, "also write an event log as JSON Lines and in ShiViz and Perfetto formats; requires --out")
	f.at.at = &f.window.At
	c.Flags().Var(&f.at, "at", "`POSITION` to show in the space-time diagram, and from which the sequence diagram looks for an episode: a virtual time, or a name such as election:2, crash, fault:2 or end:2 (default: the violation, or else the first fault)")
	c.Flags().Lookup("at").DefValue = "" // otherwise the help also shows the default as 0s
	c.Flags().DurationVar(&f.window.Length, "window", 0, "length of virtual time to show in the space-time diagram (default: as much as fits)")
}

func (f *artifactFlags) validate() error {
	switch {
	case f.trace && f.out == "":
		return errors.New("--trace: requires --out DIR")
	case (f.window != (lab.Window{}) || f.at.text != "") && f.out == "":
		return errors.New("--at and --window require --out DIR")
	}
	if err := f.window.Validate(); err != nil {
		return fmt.Errorf("--%w", err)
	}
	return nil
}

// write saves a run's files in the --out directory and returns their paths. It does nothing if
// --out is not set.
func (f *artifactFlags) write(c *cobra.Command, r *lab.Result) (written []string, err error) {
	written = []string{}
	if f.out == "" {
		return written, nil
	}
	what := "drawing"
	if r.Violation != "" {
		what = "shrinking the run and drawing"
	}
	window, err := f.find(r)
	if err != nil {
		return written, err
	}
	defer showActivity(c.ErrOrStderr(), what)()
	if written, err = r.WriteArtifactsOf(f.out, window); err != nil || !f.trace {
		return written, err
	}
	traces, err := r.WriteTraces(f.out)
	return append(written, traces...), err
}

// patchFlag adds the --dir flag, which specifies a directory of planted-bug patches.
func patchFlag(c *cobra.Command, dir *string) {
	c.Flags().StringVar(dir, "dir", "", "look in `DIR` for the planted bug's patch, if the bug is not built in")
}

// validateBudget checks that the run limit and --cpu-seconds are positive. The flag argument is the
// name of the flag that sets the run limit.
func validateBudget(flag string, runs int, cpuSeconds float64) error {
	switch {
	case runs < 1:
		return fmt.Errorf("--%s: invalid value %d; want a positive number", flag, runs)
	case !(cpuSeconds > 0): // also rejects NaN
		return fmt.Errorf("--cpu-seconds: invalid value %v; want a positive number", cpuSeconds)
	}
	return nil
}

// pageName returns a report file name derived from the command, its arguments and the seed, so that
// a different command does not overwrite the report.
func pageName(command string, chosen []string, seed uint64) string {
	const maxLength = 100 // longer names use a checksum in place of the arguments
	name := strings.Join(append([]string{command}, chosen...), "-")
	if len(name) > maxLength {
		name = fmt.Sprintf("%s-%d-parts-%x", command, len(chosen), crc32.ChecksumIEEE([]byte(name)))
	}
	return fmt.Sprintf("%s-%d-report.html", name, seed)
}

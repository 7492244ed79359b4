package main

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"quorumlab/internal/text/table"
	"quorumlab/internal/tools/cli"
	"quorumlab/internal/tools/grade"
)

func newGrade() *cobra.Command {
	f := grade.Options{Out: "grades.csv", Timeout: 10 * time.Minute}
	c := &cobra.Command{
		Use:   "grade DIR",
		Short: "Grade students' exercise submissions",
		Long: `Grade the submissions in DIR, which contains a directory, Go file or zip file
for each student. Exports from Moodle, Canvas and GitHub Classroom also work,
zipped or not. Exercises are identified by package name: acceptor, commit,
lease, orders, raft or paxos. Every exercise is graded unless --exercise selects
one. A submission that imports the reference solution is rejected.

The output table has a row for each stage of each exercise, with the student,
the result, and a report that explains any failure. It also includes a total for
each student.

The students' code runs with your privileges. Time, memory and output are
limited, but nothing prevents a submission from reading or deleting your files.
Use a virtual machine or container for code that you do not trust.

This command requires the Go toolchain, but not a checkout, because the source
is embedded in the program. If interrupted, it writes the results so far.

Exit codes: 0 graded, 2 bad input, 3 interrupted.`,
		Example: "  quorumlab grade submissions --out grades.csv",
		Args: func(_ *cobra.Command, arguments []string) error {
			if len(arguments) != 1 {
				return errors.New("grade takes one directory, which contains a directory, Go file or zip file for each student")
			}
			return nil
		},
		ValidArgsFunction: dirs,
		RunE:              func(c *cobra.Command, arguments []string) error { return runGrade(c, arguments[0], f) },
	}
	c.Flags().StringVar(&f.Out, "out", f.Out, "write the table to `FILE`, and the reports to a directory next to it")
	c.Flags().StringVar(&f.Exercise, "exercise", "", "grade only exercise `NAME`, and award no points for other exercises")
	c.Flags().StringVar(&f.Gradescope, "gradescope", "", "grade DIR as a single submission, and write Gradescope's results.json to `FILE`")
	c.Flags().IntVar(&f.Seeds, "seeds", 0, "number of seeds per stage of the orders, raft and paxos exercises (default: 50 for orders, otherwise 800 to 3000)")
	c.Flags().DurationVar(&f.Timeout, "timeout", f.Timeout, "time limit per student and exercise")
	return c
}

func runGrade(c *cobra.Command, dir string, f grade.Options) error {
	switch {
	case f.Seeds < 0:
		return errors.New("--seeds: want a positive number")
	case f.Timeout <= 0:
		return errors.New("--timeout: want a positive duration, such as 10m")
	}
	if info, err := os.Stat(f.Out); err == nil && info.IsDir() {
		return fmt.Errorf("--out: %s is a directory; want a file such as grades.csv", f.Out)
	}
	if info, err := os.Stat(f.Gradescope); err == nil && info.IsDir() {
		return fmt.Errorf("--gradescope: %s is a directory; want a file such as results.json", f.Gradescope)
	}
	ctx, stop := untilStopped()
	defer stop()
	f.OutIsNamed = c.Flags().Changed("out")
	f.Progress = func(done, all int, student string) {
		fmt.Fprintf(c.ErrOrStderr(), "%d of %d: %s\n", done+1, all, printable(student))
	}
	f.Compiling = func() {
		fmt.Fprintln(c.ErrOrStderr(), "Compiling the exercises, which takes a while the first time ...")
	}
	scores, err := grade.Folder(ctx, dir, f)
	if err != nil {
		return err
	}
	points := table.New("student", "exercise", "points")
	for _, s := range scores {
		points.Add(printable(s.Student), s.Exercise, s.Result)
	}
	if err := points.WriteText(c.OutOrStdout()); err != nil {
		return err
	}
	fmt.Fprintf(c.OutOrStdout(), "wrote %s\n", f.Out)
	if ctx.Err() != nil {
		return fmt.Errorf("%w: the table contains the results so far", cli.ErrInterrupted)
	}
	if f.Gradescope != "" {
		fmt.Fprintf(c.OutOrStdout(), "wrote %s\n", f.Gradescope)
	}
	return nil
}

// printable returns name in a form that is safe to print on a terminal, quoting it if it contains
// control characters.
func printable(name string) string {
	if strings.ContainsFunc(name, unicode.IsControl) {
		return strconv.Quote(name)
	}
	return name
}

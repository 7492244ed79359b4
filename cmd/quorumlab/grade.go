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
		Use:   "grade FOLDER",
		Short: "Grade the exercises that students have handed in",
		Long: `Grade a folder with a folder, Go file or zip file for each student, or what
Moodle, Canvas or GitHub Classroom has exported, zipped or not. The exercises
are recognised by the name of their package: acceptor, commit, lease, orders,
raft or paxos. Each one counts, unless --exercise names the one that was set.
A solution that imports ours is refused.

The table has a line for each stage of each exercise: the student, the result,
and a page or text that shows what is wrong. Each student also gets a total.

This runs the students' programs, with your rights. Time, memory and output are
limited, but nothing keeps a program from reading or deleting your files. If you
don't trust your students, use a virtual machine or a container.

This needs the go command, but not the source: the program contains it. If you
interrupt it, it writes the results so far.

Exit codes: 0 graded, 2 bad input, 3 interrupted.`,
		Example: "  quorumlab grade submissions --out grades.csv",
		Args: func(_ *cobra.Command, arguments []string) error {
			if len(arguments) != 1 {
				return errors.New("want one FOLDER, with a folder, Go file or zip file for each student")
			}
			return nil
		},
		ValidArgsFunction: dirs,
		RunE:              func(c *cobra.Command, arguments []string) error { return runGrade(c, arguments[0], f) },
	}
	c.Flags().StringVar(&f.Out, "out", f.Out, "write the table to `FILE`, and pages to a folder beside it")
	c.Flags().StringVar(&f.Exercise, "exercise", "", "grade only the exercise `NAME`, and give no points for others")
	c.Flags().StringVar(&f.Gradescope, "gradescope", "", "grade FOLDER as the work of one student, and write Gradescope's results.json to `FILE`")
	c.Flags().IntVar(&f.Seeds, "seeds", 0, "number of seeds for each stage of raft and paxos (default: 800 to 3000)")
	c.Flags().DurationVar(&f.Timeout, "timeout", f.Timeout, "maximum time for each exercise of a student")
	return c
}

func runGrade(c *cobra.Command, dir string, f grade.Options) error {
	switch {
	case f.Seeds < 0:
		return errors.New("--seeds: want a positive number")
	case f.Timeout <= 0:
		return errors.New("--timeout: want a positive time, such as 10m")
	}
	if info, err := os.Stat(f.Out); err == nil && info.IsDir() {
		return fmt.Errorf("--out: %s is a folder; want a file such as grades.csv", f.Out)
	}
	if info, err := os.Stat(f.Gradescope); err == nil && info.IsDir() {
		return fmt.Errorf("--gradescope: %s is a folder; want a file such as results.json", f.Gradescope)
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
		return fmt.Errorf("%w: the table has the results so far", cli.ErrInterrupted)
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

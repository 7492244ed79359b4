package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorumlab/internal/system/shard"
	"quorumlab/internal/text/names"
	"quorumlab/internal/text/strictjson"
	"quorumlab/internal/tools/hunt"
	"quorumlab/lab"

	"quorumlab/internal/text/wrap"
	"quorumlab/linearizability"
)

// exitWith turns a verdict into an exit code.
func exitWith(v linearizability.Verdict) error {
	switch v {
	case linearizability.VerdictOK:
		return nil
	case linearizability.VerdictViolation:
		return verdictError(exitViolation)
	}
	return verdictError(exitUnknown)
}

// partialSweep is a sweep that may have been interrupted, as --json prints it.
type partialSweep struct {
	*lab.Sweep
	Left int `json:"left"` // seeds that were not run; zero if only the time was limited
	// Earlier are the failures of an earlier program that did not happen again.
	Earlier []lab.OpenFailure `json:"earlier,omitempty"`

	shard shard.Shard
	time  time.Duration // left of a sweep that was interrupted and that only the time limited
}

// interrupted reports whether the sweep was interrupted.
func (s partialSweep) interrupted() bool { return s.Left > 0 || s.time > 0 }

// text says how much is left, and how to continue.
func (s partialSweep) text(results string) string {
	how := "to continue a sweep later, run it with --results FILE"
	switch {
	case s.WrittenBy != "":
		how = "to run them, use another --results file"
	case results != "":
		how = "run the same command again to continue"
	}
	if s.time > 0 {
		return fmt.Sprintf("%v before the end; %s", s.time.Round(time.Second), how)
	}
	return fmt.Sprintf("%d of %d seeds are left; %s", s.Left, s.Seeds+s.Left, how)
}

// outcome is the exit code. An interrupted sweep has no verdict unless a seed failed.
func (s partialSweep) outcome() error {
	if v := s.Verdict(); v != linearizability.VerdictOK || !s.interrupted() {
		return exitWith(v)
	}
	return verdictError(exitUnknown)
}

// describeCrashes counts crashes of machines, and of processes on machines that stayed up.
func describeCrashes(machines, processes int) string {
	if processes == 0 {
		return fmt.Sprint(machines)
	}
	return fmt.Sprintf("%d (%d of them only the process)", machines+processes, processes)
}

func describeRetries(operations int) string {
	if operations == 0 {
		return ""
	}
	return fmt.Sprintf("; %d retried", operations)
}

// printField prints one line of a summary, wrapped to the width of help texts.
func printField(w io.Writer, label, text string) {
	const indent = 18
	for _, line := range wrap.Lines(text, helpColumns-indent) {
		fmt.Fprintf(w, "  %-*s%s\n", indent-2, label, line)
		label = ""
	}
}

// maxFaultsShown limits the faults in a summary. Most failures shrink to fewer.
const maxFaultsShown = 10

func printFaults(w io.Writer, faults []string) {
	for _, fault := range faults[:min(len(faults), maxFaultsShown)] {
		fmt.Fprintf(w, "  fault           %s\n", fault)
	}
	if more := len(faults) - maxFaultsShown; more > 0 {
		fmt.Fprintf(w, "                  and %d more; --json prints all\n", more)
	}
}

// printWritten lists files, or if there are many, the page to open first.
func printWritten(w io.Writer, paths []string) {
	page := slices.IndexFunc(paths, func(path string) bool { return strings.HasSuffix(path, "-report.html") })
	if page >= 0 {
		fmt.Fprintf(w, "  open            %s\n                  (%d other files are in the same folder)\n", paths[page], len(paths)-1)
		return
	}
	for _, path := range paths {
		fmt.Fprintf(w, "  wrote           %s\n", path)
	}
}

// describeSettings lists the fields of a configuration the way --set takes them. It omits those that are
// off or zero.
func describeSettings(config any) (string, error) {
	text, err := json.Marshal(config)
	if err != nil {
		return "", err
	}
	fields, err := strictjson.Value{Text: text}.Members()
	if err != nil {
		return "", err
	}
	var set []string
	for _, field := range fields {
		value, err := field.Value.Any()
		if err != nil {
			return "", err
		}
		switch fmt.Sprint(value) {
		case "off", "0", "0s", "false", "", "<nil>", "[]":
			continue
		}
		if _, plain := value.(string); !plain {
			text, _ := json.Marshal(value) // it was JSON before
			value = string(text)
		}
		set = append(set, fmt.Sprintf("%v=%v", field.Name, value))
	}
	return strings.Join(set, " "), nil
}

// describeLatency lists the percentiles that have enough operations behind them.
func describeLatency(s lab.Summary) string {
	var shown []string
	for _, percent := range []int{50, 95, 99} {
		if text := s.Percentile(percent); text != "-" {
			shown = append(shown, fmt.Sprintf("p%d %s", percent, text))
		}
	}
	shown = append(shown, "max "+s.Percentile(100))
	text := strings.Join(shown, ", ")
	if s.Percentile(99) == "-" {
		text += " (too few operations for p99)"
	}
	return text
}

// describeStart returns the lines about the first leader, if there was one.
func describeStart(s lab.Summary) string {
	if s.FirstLeaderMs == nil {
		return ""
	}
	text := "  first leader    after " + s.FirstLeader()
	if early := s.LatencyOf.Early; early > 0 {
		text += "; latency and gap leave out " + names.Count(early, "operation") + " that began earlier"
	}
	return text + "\n"
}

// describeGap leaves out the number if no client has asked for anything.
func describeGap(s lab.Summary) string {
	if s.Operations.OK+s.Operations.Failed+s.Operations.Unknown == 0 {
		return "- (no operations)"
	}
	return s.Gap() + " without an answer"
}

// printRun prints the numbers of a run, or the report of its failure. If a planted bug from a folder of patches was
// built in, suggested commands name this folder.
func printRun(w io.Writer, r *lab.Result, s lab.Summary, patches string, details bool) error {
	if r.Violation == "" {
		return printNumbers(w, r, s)
	}
	var err error
	if details {
		err = printNumbers(w, r, s)
	} else {
		_, err = fmt.Fprintf(w, "%s on %s, seed %d: %s\n", s.Scenario, s.Protocol, s.Seed, paint(w, s.Verdict))
		printWritten(w, s.Artifacts)
	}
	saved := slices.IndexFunc(s.Artifacts, func(path string) bool { return strings.HasSuffix(path, "-replay.json") })
	watch := r.Command()
	switch {
	case r.Link() != "" && plantedBug == "":
		watch = r.PlayCommand()
	case saved >= 0:
		watch = commandOnFile("play", s.Artifacts[saved], patches)
	default:
		watch += " --out out"
	}
	printFailure(w, r, watch, details)
	if saved >= 0 {
		fmt.Fprintf(w, "To shrink it: %s\n", commandOnFile("shrink", s.Artifacts[saved], patches))
	}
	return err
}

// printFailure prints the report of a run, which ends with a command to watch it.
func printFailure(w io.Writer, r *lab.Result, watch string, details bool) {
	shown := *r
	shown.Scenario = r.Scenario.RepeatedBy(watch)
	if details {
		fmt.Fprint(w, shown.Details())
	}
	fmt.Fprintf(w, "\n%s\n", shown.Account())
}

// detailsFlag adds the flag --details to a command that prints a failure.
func detailsFlag(c *cobra.Command, details *bool) {
	c.Flags().BoolVar(details, "details", false, "for a failure, also print all faults, the servers and the last events")
}

func printNumbers(w io.Writer, r *lab.Result, s lab.Summary) error {
	_, err := fmt.Fprintf(w, `%s on %s, seed %d: %s
  %s
  operations      %d ok, %d failed, %d unknown%s
  latency         %s
  longest gap     %s
%s  leader changes  %d
  messages        %d sent, %d delivered, %d dropped, %d duplicated
  crashes         %s; %d unsynced bytes lost
%v  fingerprint     %s after %.3g virtual seconds
`,
		s.Scenario, s.Protocol, s.Seed, paint(w, s.Verdict), r.Scenario.Title,
		s.Operations.OK, s.Operations.Failed, s.Operations.Unknown, describeRetries(s.Retried),
		describeLatency(s), describeGap(s), describeStart(s), s.LeaderChanges,
		s.Messages.Sent, s.Messages.Delivered, s.Messages.Dropped, s.Messages.Duplicated,
		describeCrashes(s.Crashes, s.Exits), s.UnsyncedBytesLost, s.Queue, s.Fingerprint, s.VirtualSeconds)
	printJudgement(w, s.Judgement)
	if s.Verdict == linearizability.VerdictUnknown.String() && s.Judgement == nil && s.Evidence != nil {
		for _, note := range slices.Sorted(maps.Keys(s.Evidence.Notes)) {
			printField(w, "note", note)
		}
	}
	if s.TooSlow != "" {
		printField(w, "too slow", s.TooSlow+". With these settings, that is not counted as a violation.")
	}
	if s.Config != nil {
		set, err := describeSettings(s.Config)
		if err != nil {
			return err
		}
		printField(w, "configuration", set)
	}
	printFaults(w, hunt.Sentences(r.Faults))
	printWritten(w, s.Artifacts)
	if command := r.PlayCommand(); command != "" && plantedBug == "" {
		fmt.Fprintf(w, "  watch it        %s\n", command)
	}
	return err
}

func printSweep(w io.Writer, s *lab.Sweep) error {
	_, err := fmt.Fprintf(w, `%s on %s, %s from %d on: %d ok, %s, %d unknown
  operations      %d ok, %d failed, %d unknown in %.0f virtual seconds%s
  leader changes  %d
  messages        %d sent, %d delivered, %d dropped, %d duplicated
  crashes         %s; %d unsynced bytes lost
%v`,
		s.Scenario, s.Protocol, names.Count(s.Seeds, "seed"), s.FirstSeed, s.OK, names.Count(s.Violations, "violation"), s.Unknown,
		s.Operations.OK, s.Operations.Failed, s.Operations.Unknown, s.VirtualSeconds, describeRetries(s.Retried), s.LeaderChanges,
		s.Messages.Sent, s.Messages.Delivered, s.Messages.Dropped, s.Messages.Duplicated,
		describeCrashes(s.Crashes, s.Exits), s.UnsyncedBytesLost, s.Queue)
	if rate := s.FailureRate(); rate.Runs > 0 {
		fmt.Fprintf(w, "  failure rate    %v of all seeds, with 95 %% confidence\n", rate)
	}
	printEvidence(w, s)
	if s.TooSlow > 0 {
		printField(w, "too slow", fmt.Sprintf("%s missed the check of liveness. With these settings, that is not counted as a violation.", names.Count(s.TooSlow, "run")))
	}
	for _, mark := range names.MarksAlone(s.Marks) { // only --json prints those during faults
		fmt.Fprintf(w, "  reached         %s: %s\n", mark, names.Count(s.Marks[mark], "time"))
	}
	if s.WrittenBy != "" {
		fmt.Fprintf(w, "  results from    %s; no seeds were run\n", s.WrittenBy)
	}
	printWritten(w, s.Artifacts)
	return err
}

// printFailedSeeds prints a line for each kind of failure, or with details the text of each failing seed.
func printFailedSeeds(w io.Writer, s *lab.Sweep, details bool) {
	var printed []lab.Summary
	for _, failure := range s.Failures {
		text := cmp.Or(failure.Violation, failure.Error)
		sameKind := func(other lab.Summary) bool {
			return other.Verdict == failure.Verdict && other.Invariant == failure.Invariant
		}
		if !details {
			if slices.ContainsFunc(printed, sameKind) {
				continue
			}
			text, _, _ = strings.Cut(text, "\n")
		}
		printed = append(printed, failure)
		fmt.Fprintf(w, "\nseed %d: %s: %s\n", failure.Seed, failure.Verdict, text)
	}
	if more := len(s.FailedSeeds) - len(printed); more > 0 {
		fmt.Fprintf(w, "\n%s failed\n", names.Count(more, "more seed"))
	}
}

package comparison

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"quorumlab/internal/draw/figure"
	"quorumlab/internal/study"
	"quorumlab/internal/system/ballast"
	"quorumlab/internal/system/outfile"
	"quorumlab/internal/testing/resultpage"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/shell"
	_ "quorumlab/report" // registers the HTML report for failed runs
)

// Test runs the study s, prints its findings and tables, and returns the results for use in
// assertions. Every run is checked for correctness, and a violation stops the test. A data point
// without a verdict fails the test, but the other points are still printed.
//
// With go test -artifacts, Test writes the figure (SVG, PNG and PDF), its data (CSV) and a full
// text report to the test's ArtifactDir, and shows the results in _artifacts/index.html. The -seeds
// and -seed flags override s.Seeds and s.FirstSeed.
func Test(t testing.TB, s Study) *Results {
	t.Helper()
	page := resultpage.Begin(t, s.Title)
	defer ballast.Hold()()
	var flags []string
	if testflags.Given("seed") {
		s.FirstSeed = testflags.Seed
		flags = append(flags, testflags.Name("seed"), strconv.FormatUint(s.FirstSeed, 10))
	}
	if testflags.Seeds != 0 {
		// Raise a small -seeds value instead of rejecting it, because it may be meant for other
		// tests in the package.
		s.Seeds = max(testflags.Seeds, study.FewestSeeds)
		flags = append(flags, testflags.Name("seeds"), strconv.Itoa(s.Seeds))
	}
	results, err := s.Run(t.Context())
	if failure, ok := errors.AsType[*study.Failure](err); ok {
		page.AddProtocol(failure.Result.Protocol.Name).Start(t)
		resultpage.Fatalf(t, "%v\n%s", failure, explain(t, failure))
	}
	if stopped, ok := errors.AsType[*study.CallbackError](err); ok {
		again := shell.GoTest(t.Name(), testflags.Name("seed"), strconv.FormatUint(stopped.Seed, 10))
		resultpage.Fatalf(t, "%v\nTo rerun starting at this seed: %s", stopped, again)
	}
	if results == nil {
		resultpage.Fatalf(t, "comparison.Test: %v", err)
	}
	if err != nil {
		resultpage.NoVerdictf(t, "comparison.Test: %v", err) // the error names the protocols
	} else {
		for _, name := range results.table.Protocols {
			page.AddProtocol(name).Report(resultpage.Passed, "")
		}
	}
	results.test = t
	results.Command = shell.GoTest(t.Name(), append(flags, "-artifacts")...)
	summary := results.table.Summary()
	page.Report(resultpage.Passed, summary)
	if s.Title != "" { // without a title, the test's name serves as the heading
		summary = results.table.Report(summary)
	}
	fmt.Fprint(t.Output(), summary)
	if !testflags.Artifacts() {
		fmt.Fprintf(t.Output(), "To save the figure: %s\n", results.Command)
		return results
	}
	dir := outfile.FolderWithout(testflags.ArtifactDir(t), results.table.FileName()+".svg")
	saved, err := figure.Save(results.table, results.Command, dir)
	if err != nil {
		resultpage.Fatalf(t, "comparison.Test: %v", err)
	}
	page.Describe(strings.Join(results.table.Setup(), "\n"))
	page.AddFigures(dir, saved.RequestedFirst()...)
	results.watcher = resultpage.Watch(t)
	t.Cleanup(results.watcher.Stop)
	return results
}

// explain describes what the clients observed in a failed run, and how to obtain the run's report.
// With -artifacts, it also writes the report.
func explain(t testing.TB, failure *study.Failure) string {
	t.Helper()
	r := failure.Result
	again := shell.GoTest(t.Name(), testflags.Name("seed"), strconv.FormatUint(r.Seed, 10), "-artifacts")
	if !testflags.Artifacts() {
		return failure.Details() + "To save a report of this run: " + again
	}
	r.Scenario = r.Scenario.RepeatedBy(again)
	written, err := r.WriteArtifacts(testflags.ArtifactDir(t))
	if err != nil {
		resultpage.Errorf(t, "comparison.Test: %v", err)
	}
	resultpage.For(t).AddRun(resultpage.Files{Label: fmt.Sprint("seed ", r.Seed)}, written)
	return failure.Details() + "To rerun starting at this seed: " + again
}

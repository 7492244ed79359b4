package comparison

import (
	"errors"
	"fmt"
	"strconv"
	"testing"

	"quorumlab/internal/study"
	"quorumlab/internal/study/figure"
	"quorumlab/internal/system/ballast"
	"quorumlab/internal/system/outfile"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/shell"
	_ "quorumlab/report" // registers the HTML report for failed runs
)

// Test runs the study s, prints its findings and tables, and returns the results for use in
// assertions. Every run is checked for correctness, and a violation stops the test. A data point
// without a verdict fails the test, but the other points are still printed.
//
// With go test -artifacts, Test writes the figure (SVG, PNG and PDF), its data (CSV) and a full
// text report to the test's ArtifactDir. The -seeds and -seed flags override s.Seeds and
// s.FirstSeed.
func Test(t testing.TB, s Study) *Results {
	t.Helper()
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
		t.Fatalf("%v\n%s", failure, explain(t, failure))
	}
	if stopped, ok := errors.AsType[*study.CallbackError](err); ok {
		again := shell.GoTest(t.Name(), testflags.Name("seed"), strconv.FormatUint(stopped.Seed, 10))
		t.Fatalf("%v\nTo rerun starting at this seed: %s", stopped, again)
	}
	if results == nil {
		t.Fatalf("comparison.Test: %v", err)
	}
	if err != nil {
		t.Errorf("comparison.Test: %v", err)
	}
	results.test = t
	results.Command = shell.GoTest(t.Name(), append(flags, "-artifacts")...)
	summary := results.table.Summary()
	if s.Title != "" { // without a title, the test's name serves as the heading
		summary = results.table.Report(summary)
	}
	fmt.Fprint(t.Output(), summary)
	if !testflags.Artifacts() {
		fmt.Fprintf(t.Output(), "To save the figure: %s\n", results.Command)
		return results
	}
	saved, err := figure.Save(results.table, results.Command, outfile.FolderWithout(testflags.ArtifactDir(t), results.table.FileName()+".svg"))
	if err != nil {
		t.Fatalf("comparison.Test: %v", err)
	}
	fmt.Fprint(t.Output(), saved)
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
	dir := testflags.ArtifactDir(t)
	if _, err := r.WriteArtifacts(dir); err != nil {
		t.Errorf("comparison.Test: %v", err)
	}
	return failure.Details() + "The report for this run is in " + dir
}

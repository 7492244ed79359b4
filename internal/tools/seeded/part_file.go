package seeded

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"quorumlab/internal/system/shard"
)

// A shard's results file contains one JSON object per line:
//
//  1. The Part.
//  2. An interrupted Report with no seeds, which identifies the tests and their source code.
//  3. A savedRun for each run that has a verdict, and a Report at the end of each attempt.
//
// A version 1 file contains only the Part, followed by the Report once the shard has finished.

// PartFormat is the value of the "format" field in the first line of a shard's results file.
const PartFormat = "quorumlab test"

const partVersion = 2

// partReader parses a shard's results file line by line.
type partReader struct {
	part     Part // includes the most recent report
	runs     savedRuns
	outdated bool // more runs were saved after the most recent report
}

func parsePart(text []byte) (Part, error) {
	var r partReader
	whole, err := shard.ReadLines(bytes.NewReader(text), r.readLine)
	if err != nil {
		return Part{}, err
	}
	if whole == 0 {
		return Part{}, errNoPart
	}
	if r.outdated {
		r.part.Report = r.runs.report(r.part.Report.Tests)
	}
	return r.part, nil
}

var errNoPart = fmt.Errorf(`not a results file from quorumlab test: want %q in the "format" field`, PartFormat)

func (r *partReader) readLine(text []byte) error {
	if r.part.Format == "" {
		return r.readHead(text)
	}
	var line struct {
		Format string `json:"format"`
		runLine
		Report
	}
	if err := json.Unmarshal(text, &line); err != nil {
		return err
	}
	switch {
	case line.Format != "":
		return errors.New("the file contains the results of multiple shards")
	case line.Run != nil:
		return r.addRun(line.Run)
	}
	return r.addReport(&line.Report)
}

func (r *partReader) readHead(text []byte) error {
	p := &r.part
	if err := json.Unmarshal(text, p); err != nil || p.Format != PartFormat {
		return errNoPart
	}
	if p.Version < 1 || p.Version > partVersion || !(shard.Shard{Number: p.Shard, Count: p.Shards}).Valid() {
		return fmt.Errorf("version %d with shard %d/%d is not supported", p.Version, p.Shard, p.Shards)
	}
	r.runs = savedRuns{}
	return nil
}

func (r *partReader) addRun(run *savedRun) error {
	if r.part.Report == nil || run.Test < 0 || run.Test >= len(r.part.Report.Tests) {
		return errors.New("the run does not belong to this shard")
	}
	if !slices.Contains([]string{VerdictOK, VerdictSkipped, VerdictViolation}, run.Verdict) {
		return fmt.Errorf("verdict: invalid value %.40q for a saved run", run.Verdict)
	}
	r.runs.add(run)
	r.outdated = true
	return nil
}

func (r *partReader) addReport(report *Report) error {
	if len(report.Tests) == 0 || slices.ContainsFunc(report.Tests, isCorrupt) {
		return errors.New("a test or its seeds are missing")
	}
	if r.part.Report != nil && !report.hasSameCode(r.part.Report) {
		return errors.New("this report covers different code from the earlier lines")
	}
	r.part.Report = report
	r.outdated = false
	return nil
}

func isCorrupt(r *Result) bool {
	return r == nil || slices.ContainsFunc(r.Causes, func(c *Cause) bool {
		return c == nil || len(c.Seeds) == 0 || slices.ContainsFunc(c.Goroutines, func(g Goroutines) bool { return len(g.Calls) == 0 })
	})
}

// PartFile is the open results file of a running shard.
type PartFile struct {
	path    string
	journal *shard.Journal
	earlier partReader
}

// Open creates the shard's results file, or reads the runs that earlier attempts saved in it.
func (p Part) Open(path string) (*PartFile, error) {
	p.Format = PartFormat
	p.Version = partVersion
	f := &PartFile{path: path}
	journal, err := shard.OpenJournal(path, p, func(line []byte) error {
		if err := f.earlier.readLine(line); err != nil {
			return fmt.Errorf("%w; choose a new file", err)
		}
		return nil
	})
	if err != nil {
		return nil, f.named(err)
	}
	f.journal = journal
	if err := p.checkContinues(f.earlier.part); err != nil {
		return nil, errors.Join(f.named(fmt.Errorf("%w; choose a new file", err)), f.Close())
	}
	return f, nil
}

// checkContinues returns an error unless the shard p can resume from a results file whose header is
// earlier. The two must have the same shard number, build and command.
func (p Part) checkContinues(earlier Part) error {
	switch {
	case earlier.Format == "": // the file is new
		return nil
	case earlier.Version != p.Version:
		return errors.New("the file was written by an earlier release, so only quorumlab merge can read it")
	case earlier.Shard != p.Shard:
		return fmt.Errorf("the file belongs to shard %d", earlier.Shard)
	}
	return earlier.matches(p)
}

// begin prepares the file to receive the runs of the given tests. It is called only after the tests
// have been built, so that a mistyped command does not claim the file.
func (f *PartFile) begin(tests []*Result) error {
	empty := savedRuns{}.report(tests)
	earlier := f.earlier.part.Report
	if earlier != nil && !earlier.hasSameCode(empty) {
		return f.named(errors.New("the file contains results for different code or a different Go version; choose a new file"))
	}
	if err := f.journal.Begin(); err != nil {
		return f.named(err)
	}
	if earlier != nil {
		return nil
	}
	return f.append(empty)
}

// finalReport returns the report of an earlier attempt that completed with a verdict, or nil if
// there is none.
func (f *PartFile) finalReport() *Report {
	part := f.earlier.part
	if f.earlier.outdated || !part.isComplete() || part.Report.verdict() == VerdictUnknown {
		return nil
	}
	return part.Report
}

// EarlierRuns returns the number of runs that the file contained when it was opened.
func (f *PartFile) EarlierRuns() int { return len(f.earlier.runs) }

func (f *PartFile) append(line any) error { return f.named(f.journal.Append(line)) }

// Close closes and unlocks the file.
func (f *PartFile) Close() error { return f.named(f.journal.Close()) }

// named prefixes an error with the --results flag and the file's path. It returns nil if err is
// nil.
func (f *PartFile) named(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("--results: %s: %w", f.path, err)
}

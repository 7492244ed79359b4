package seeded

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"quorumlab/internal/system/shard"
)

// The file of a part has one JSON object in each line:
//
//  1. The Part.
//  2. An interrupted Report without any seeds. It names the tests and their source.
//  3. A savedRun for each run with a verdict, and a Report at the end of each attempt.
//
// Version 1 has only the Part, and the Report once the part has ended.

// PartFormat is in the first line of the file of a part.
const PartFormat = "quorumlab test"

const partVersion = 2

// partReader collects the lines of a file.
type partReader struct {
	part     Part // with the last report
	runs     savedRuns
	outdated bool // runs have ended since that report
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

var errNoPart = fmt.Errorf("not the results of quorumlab test: want %q in the field format", PartFormat)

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
		return errors.New("it has the results of several parts")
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
		return errors.New("not a run of this part")
	}
	if !slices.Contains([]string{VerdictOK, VerdictSkipped, VerdictViolation}, run.Verdict) {
		return fmt.Errorf("verdict: %.40q is not that of a saved run", run.Verdict)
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
		return errors.New("it has tested other code than the lines before")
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

// PartFile is the file of a part that runs.
type PartFile struct {
	path    string
	journal *shard.Journal
	earlier partReader
}

// Open creates the file of the part, or reads what earlier attempts have left there.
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

// checkContinues returns an error unless the part can continue the file of an earlier one.
func (p Part) checkContinues(earlier Part) error {
	switch {
	case earlier.Format == "": // the file is new
		return nil
	case earlier.Version != p.Version:
		return errors.New("an earlier release has written it, so only merge can read it")
	case earlier.Shard != p.Shard:
		return fmt.Errorf("it belongs to part %d", earlier.Shard)
	}
	return earlier.matches(p)
}

// begin prepares the file for the runs of some tests. It is called after they were built, so that a mistyped
// command doesn't take the file for itself.
func (f *PartFile) begin(tests []*Result) error {
	empty := savedRuns{}.report(tests)
	earlier := f.earlier.part.Report
	if earlier != nil && !earlier.hasSameCode(empty) {
		return f.named(errors.New("it has tested other code, or with another release of Go; choose a new file"))
	}
	if err := f.journal.Begin(); err != nil {
		return f.named(err)
	}
	if earlier != nil {
		return nil
	}
	return f.append(empty)
}

// finalReport returns the report of an earlier attempt that has ended with a verdict, or nil.
func (f *PartFile) finalReport() *Report {
	part := f.earlier.part
	if f.earlier.outdated || !part.isComplete() || part.Report.verdict() == VerdictUnknown {
		return nil
	}
	return part.Report
}

// EarlierRuns returns the number of runs that the file had when it was opened.
func (f *PartFile) EarlierRuns() int { return len(f.earlier.runs) }

func (f *PartFile) append(line any) error { return f.named(f.journal.Append(line)) }

// Close closes and unlocks the file.
func (f *PartFile) Close() error { return f.named(f.journal.Close()) }

// named adds the flag and the path to an error.
func (f *PartFile) named(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("--results: %s: %w", f.path, err)
}

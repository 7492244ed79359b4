package resultpage

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// version identifies the format of a fragment, which is a section encoded as JSON.
const version = 1

// section contains the results of one test.
type section struct {
	Version int    `json:"version"`
	Package string `json:"package"`
	Test    string `json:"test"`
	// File and Line order and group the sections. They are empty in fragments from release 0.9.
	File string `json:"file,omitempty"`
	Line int    `json:"line,omitempty"`
	execution
	Verdict   Verdict `json:"verdict"`             // excludes the protocols that were kept from earlier runs
	StoppedAt string  `json:"stoppedAt,omitempty"` // see stoppingLine
	Calls     []*Part `json:"calls"`
}

// execution identifies a run of a test.
type execution struct {
	Time    time.Time `json:"time"`
	Command string    `json:"command"`
}

// Part contains the results of one call of an entry point, or of one protocol within such a call.
type Part struct {
	Name        string     `json:"name"`
	Description string     `json:"description,omitempty"`
	Verdict     Verdict    `json:"verdict"`
	Reports     []report   `json:"reports,omitempty"`   // most severe first
	Omitted     int        `json:"omitted,omitempty"`   // number of reports beyond maxReports
	StoppedAt   string     `json:"stoppedAt,omitempty"` // see stoppingLine
	Assertion   *assertion `json:"assertion,omitempty"`
	Files       []Files    `json:"files,omitempty"`
	Protocols   []*Part    `json:"protocols,omitempty"`
	Earlier     *execution `json:"earlier,omitempty"` // set if the latest run excluded this protocol
}

// report is a summary table or a failure report.
type report struct {
	Verdict Verdict `json:"verdict"`
	Text    string  `json:"text"`
}

// Files describes a group of files in one directory, usually those of a single run.
type Files struct {
	Dir     string   `json:"dir"`               // absolute when recorded, and relative to the page when saved
	Prefix  string   `json:"prefix,omitempty"`  // precedes names such as "sequence.svg" and "report.html"
	Figures []string `json:"figures,omitempty"` // figures with other names, without the extension
	Label   string   `json:"label,omitempty"`   // such as "seed 7"
	Rank    Rank     `json:"rank,omitempty"`
	NoPlots bool     `json:"noPlots,omitempty"` // whether statistical plots are meaningless, as for a script
	Steps   string   `json:"steps,omitempty"`   // a script's steps
	Advice  string   `json:"advice,omitempty"`  // explains why figures are missing
	// OmitsAutomaticFaults reports whether the test repeated the run with faults in its consumer handlers,
	// which the summary counts but the figures do not show.
	OmitsAutomaticFaults bool `json:"omitsAutomaticFaults,omitempty"`
	// IsEarlier indicates the joint figures of an earlier run, which included other protocols.
	IsEarlier bool `json:"isEarlier,omitempty"`
}

// Rank determines which run of a protocol the page shows: the first run with the highest rank.
type Rank int

// The ranks, whose values are saved in fragments.
const (
	PassingRun Rank = iota
	FailingRun      // fails the test without a violation
	ViolatingRun
	ShrunkRun
)

// Verdict is the result of a test or a protocol.
type Verdict string

// The verdicts, whose values are saved in fragments.
const (
	notRun    Verdict = "not run"
	skipped   Verdict = "skipped"
	Passed    Verdict = "passed"
	Expected  Verdict = "expected violation"
	NoVerdict Verdict = "no verdict"
	Failed    Verdict = "failed"
)

// severity orders the verdicts. It returns -1 if v is invalid.
func (v Verdict) severity() int {
	return slices.Index([]Verdict{notRun, skipped, Passed, Expected, NoVerdict, Failed}, v)
}

func (v Verdict) fails() bool { return v == Failed || v == NoVerdict }

func worse(a, b Verdict) Verdict {
	if b.severity() > a.severity() {
		return b
	}
	return a
}

// parseFragment decodes and validates a saved section.
func parseFragment(data []byte) (*section, error) {
	var s section
	if err := json.Unmarshal(data, &s); err != nil {
		return nil, err
	}
	if s.Version != version {
		return nil, fmt.Errorf("unsupported version %d", s.Version)
	}
	if s.Verdict.severity() < 0 || slices.ContainsFunc(s.Calls, isInvalid) {
		return nil, errors.New("invalid verdict or directory")
	}
	return &s, nil
}

func isInvalid(p *Part) bool {
	if p == nil || p.Verdict.severity() < 0 {
		return true
	}
	isOutside := func(f Files) bool { return !filepath.IsLocal(f.Dir) }
	return slices.ContainsFunc(p.Files, isOutside) || slices.ContainsFunc(p.Protocols, isInvalid)
}

// id returns the name of the section's fragment and anchor. It starts with s.family().
func (s *section) id() string {
	return fmt.Sprintf("%s%.6x", s.family(), sha256.Sum256([]byte(s.Test)))
}

// family returns a prefix that is shared by a top-level test and its subtests.
func (s *section) family() string {
	top, _, _ := strings.Cut(s.Test, "/")
	return fmt.Sprintf("%.6x-", sha256.Sum256([]byte(s.Package+" "+top)))
}

// parts returns each call, followed by its protocols.
func (s *section) parts() (all []*Part) {
	for _, call := range s.Calls {
		all = append(all, call)
		all = append(all, call.Protocols...)
	}
	return all
}

// dirs returns the directories that contain the section's files.
func (s *section) dirs() (all []string) {
	seen := make(map[string]bool)
	for _, p := range s.parts() {
		for _, f := range p.Files {
			if !seen[f.Dir] {
				all = append(all, f.Dir)
			}
			seen[f.Dir] = true
		}
	}
	return all
}

// advice returns the first explanation for missing figures, or "".
func (s *section) advice() (text string) {
	for _, p := range s.parts() {
		for _, f := range p.Files {
			text = cmp.Or(text, f.Advice)
		}
	}
	return text
}

// overall returns the test's verdict, including failures that the latest run did not retest.
func (s *section) overall() Verdict {
	v := s.Verdict
	for _, p := range s.parts() {
		if p.Earlier != nil && p.Verdict.fails() {
			v = worse(v, p.Verdict)
		}
	}
	return v
}

// reproduction returns the command that reproduces the overall verdict.
func (s *section) reproduction() string {
	for _, p := range severeFirst(s.parts()) {
		if !s.Verdict.fails() && p.Earlier != nil && p.Verdict.fails() {
			return p.Earlier.Command
		}
	}
	return s.Command
}

// synopsis returns one line about the test's failure, or "".
func (s *section) synopsis() string {
	for _, p := range severeFirst(s.parts()) {
		if p.explainsFailure() {
			headline, _, _ := strings.Cut(p.Reports[0].Text, "\n")
			return headline
		}
	}
	for _, p := range s.parts() {
		if p.Assertion != nil {
			position, _, _ := strings.Cut(p.Assertion.Source, "\n")
			return "Failed after the call at " + position
		}
	}
	return ""
}

// violatedAsExpected reports whether the latest run found the part's expected violation.
func (p *Part) violatedAsExpected() bool { return p.Verdict == Expected && p.Earlier == nil }

// explainsFailure reports whether the part contains a failure report.
func (p *Part) explainsFailure() bool { return len(p.Reports) > 0 && p.Reports[0].Verdict.fails() }

// makeRelative makes the section's directories relative to root.
func (s *section) makeRelative(root string) error {
	for _, p := range s.parts() {
		for i, f := range p.Files {
			dir, err := filepath.Rel(root, f.Dir)
			if err != nil {
				return err
			}
			p.Files[i].Dir = filepath.ToSlash(dir)
		}
	}
	return nil
}

// keepExcluded copies from old the results of the protocols that did not run this time.
func (s *section) keepExcluded(old *section) {
	for i := range min(len(s.Calls), len(old.Calls)) {
		call, oldCall := s.Calls[i], old.Calls[i]
		for j := range min(len(call.Protocols), len(oldCall.Protocols)) {
			now, before := call.Protocols[j], oldCall.Protocols[j]
			isSame := call.Name == oldCall.Name && now.Name == before.Name
			if isSame && now.Verdict == notRun && before.Verdict != notRun {
				call.keepFigures(oldCall, before.Earlier != nil)
				before.Earlier = cmp.Or(before.Earlier, &old.execution)
				call.Protocols[j] = before
			}
		}
		for _, p := range call.Protocols {
			// A failure without files needs the directory that keeps its section on the page.
			if p.Earlier != nil && p.Verdict.fails() && p.Files == nil && old.dirs() != nil {
				p.Files = []Files{{Dir: old.dirs()[0]}}
			}
		}
	}
}

// keepFigures copies from an old call the joint figures that show a protocol which the latest run excluded.
// If the old call had excluded that protocol too, they are the figures that the old call had kept.
func (p *Part) keepFigures(old *Part, wasExcluded bool) {
	for _, f := range old.Files {
		isKept := func(kept Files) bool { return kept.Dir == f.Dir && kept.Prefix == f.Prefix }
		if f.IsEarlier == wasExcluded && !slices.ContainsFunc(p.Files, isKept) {
			f.IsEarlier = true
			p.Files = append(p.Files, f)
		}
	}
}

// dropDeleted removes the files whose directories no longer exist, along with any earlier result
// that has lost all its files.
func (s *section) dropDeleted(exists func(dir string) bool) {
	for _, p := range s.parts() {
		hadFiles := len(p.Files) > 0
		p.Files = slices.DeleteFunc(p.Files, func(f Files) bool { return !exists(f.Dir) })
		if p.Earlier != nil && hadFiles && len(p.Files) == 0 {
			*p = Part{Name: p.Name, Verdict: notRun}
		}
	}
}

package lab

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"quorumlab/internal/system/outfile"
)

// scatter has the values of all runs for each of the numbers in scattered, in milliseconds.
type scatter [6][]float64

// scattered names the numbers that a sweep collects from its runs.
var scattered = []string{"p50", "p95", "p99", "slowest operation", "longest gap", "first leader"}

func (s *scatter) add(summary Summary) {
	if summary.Operations.OK > 0 || summary.GapAtLeast {
		s[4] = append(s[4], summary.gapMs())
	}
	if summary.Operations.OK == 0 {
		return // it has no latencies
	}
	l, counts := summary.LatencyMs, summary.latencyCounts()
	values := []float64{l.P50, l.P95, l.P99, l.Max}
	for i, percent := range []int{50, 95, 99, 100} {
		if counts.Enough(percent) {
			s[i] = append(s[i], values[i])
		}
	}
	if summary.FirstLeaderMs != nil {
		s[5] = append(s[5], *summary.FirstLeaderMs)
	}
}

// sort makes the values independent of the order in which runs were added.
func (s *scatter) sort() {
	for _, values := range s {
		slices.Sort(values)
	}
}

// Spread has the values of one number from all runs of a sweep.
type Spread struct {
	Name   string
	Sorted []float64 // milliseconds
}

// Spreads are the latencies of all runs, their longest gaps without an answer, and their times until the first
// leader. A percentile leaves out the runs that have too few operations for it.
func (s *Sweep) Spreads() []Spread {
	s.scatter.sort()
	all := make([]Spread, len(scattered))
	for i, name := range scattered {
		all[i] = Spread{name, s.scatter[i]}
	}
	return all
}

// drawSweep makes the pictures of a sweep. It is nil if no package that can draw is imported.
var drawSweep func(w *Sweep, s Scenario, p Protocol, command string) []Artifact

// DrawSweepsWith is [DrawWith] for sweeps.
func DrawSweepsWith(f func(w *Sweep, s Scenario, p Protocol, command string) []Artifact) {
	drawSweep = f
}

// WritePictures draws the sweep as PNG, SVG and PDF in an existing folder, and returns the paths. If the
// folder has pictures of another command with these names, a number follows. It needs
// import _ "quorumlab/report", and otherwise returns an error that says so.
func (s *Sweep) WritePictures(dir string, scenario Scenario, p Protocol) (written []string, err error) {
	if drawSweep == nil {
		return nil, errNoDrawing
	}
	command := runCommand(scenario, p, "--seed", strconv.FormatUint(s.FirstSeed, 10), "--seeds", strconv.Itoa(s.requested))
	name, mark := fmt.Sprintf("%s-%s-%d-", scenario.Name, p.Name, s.requested), commandMark(command)
	pictures := drawSweep(s, scenario, p, command)
	for _, a := range pictures {
		if old, err := os.ReadFile(filepath.Join(dir, name+a.Name)); err == nil && isSVG(a) && !bytes.Contains(old, []byte(mark)) {
			name += mark + "-"
			break
		}
	}
	for _, a := range pictures {
		path := filepath.Join(dir, name+a.Name)
		err := outfile.Save(path, func(path string) error {
			if err := a.Write(path); err != nil || !isSVG(a) {
				return err
			}
			return appendText(path, "<!-- command "+mark+" -->\n")
		})
		if err != nil {
			return written, err
		}
		written = append(written, path)
	}
	return written, nil
}

func isSVG(a Artifact) bool { return strings.HasSuffix(a.Name, ".svg") }

func appendText(path, text string) error {
	f, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Close())
}

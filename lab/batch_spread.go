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

// scatter holds each run's latency and timing metrics in milliseconds, with one slice per metric
// named in scattered.
type scatter [6][]float64

// scattered lists the names of the metrics that a sweep collects from each run.
var scattered = []string{"p50", "p95", "p99", "slowest operation", "longest gap", "first leader"}

func (s *scatter) add(summary Summary) {
	if summary.Operations.OK > 0 || summary.GapAtLeast {
		s[4] = append(s[4], summary.gapMs())
	}
	if summary.Operations.OK == 0 {
		return // no completed operations, so no latencies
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

// Spread contains the values of one metric across all runs of a sweep.
type Spread struct {
	Name   string
	Sorted []float64 // values in milliseconds, in ascending order
}

// Spreads returns the distribution across runs of the latency percentiles, the maximum latency, the
// longest response gap and the time to elect the first leader. Each percentile excludes runs that
// have too few operations to estimate it.
func (s *Sweep) Spreads() []Spread {
	s.scatter.sort()
	all := make([]Spread, len(scattered))
	for i, name := range scattered {
		all[i] = Spread{name, s.scatter[i]}
	}
	return all
}

// drawSweep renders the figures for a sweep. It is nil unless package report is imported.
var drawSweep func(w *Sweep, s Scenario, p Protocol, command string) []Artifact

// DrawSweepsWith is like [DrawWith], but registers the function that renders the figures for a
// sweep.
func DrawSweepsWith(f func(w *Sweep, s Scenario, p Protocol, command string) []Artifact) {
	drawSweep = f
}

// WritePictures writes the sweep's figures to the existing directory dir in PNG, SVG and PDF
// formats, and returns their paths. If a different command has already written figures with the
// same names, a suffix is added. WritePictures returns an error unless the program has import _
// "quorumlab/report".
func (s *Sweep) WritePictures(dir string, scenario Scenario, p Protocol) (written []string, err error) {
	if drawSweep == nil {
		return nil, errNoDrawing
	}
	b := s.requested
	flags := []string{"--seed", strconv.FormatUint(b.First, 10), "--seeds", strconv.Itoa(b.Count)}
	if b.Shards > 1 {
		flags = append(flags, "--shard", fmt.Sprintf("%d/%d", b.Shard, b.Shards))
	}
	command := runCommand(scenario, p, flags...)
	name, mark := fmt.Sprintf("%s-%s-%d-", scenario.Name, p.Name, b.Count), commandMark(command)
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

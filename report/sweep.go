package report

import (
	"cmp"
	"fmt"

	"quorumlab/internal/text/shell"
	"quorumlab/lab"

	"quorumlab/plots"
)

// sweepArtifacts returns a figure that shows how latency and the longest response gap vary between
// seeds.
func sweepArtifacts(w *lab.Sweep, s lab.Scenario, p lab.Protocol, command string) []lab.Artifact {
	var names []string
	spread := plots.Spread{}
	runs := 0
	for _, m := range w.Spreads() {
		if len(m.Sorted) > 0 {
			spread.Samples = append(spread.Samples, plots.SpreadSample{X: float64(len(names)), Sorted: m.Sorted})
			names = append(names, m.Name)
			runs = max(runs, len(m.Sorted))
		}
	}
	spread.Name = fmt.Sprintf("%s, %d runs", cmp.Or(p.Family, p.Name), runs)
	f := plots.Spreads(fmt.Sprintf("%s (variation between seeds, %s)", titleOf(s), cmp.Or(p.Family, p.Name)),
		plots.Axis{Label: "latencies of a run, its longest gap without an answer, and its start", Names: names},
		plots.Axis{Label: "time (ms)", Log: true}, plots.Boxes, spread)
	f.Caption = "Latencies and gaps leave out the operations that were called before the first leader existed. " +
		"An operation without an answer counts with the time that its client waited. " +
		"A percentile leaves out the runs that have fewer than five operations beyond it.\n" +
		fmt.Sprintf("%d seeds from %d: %s", w.Seeds, w.FirstSeed, shell.WithoutPath(command))
	name := fmt.Sprintf("seeds-from-%d", w.FirstSeed)
	return []lab.Artifact{{Name: name + ".png", Write: f.Save}, {Name: name + ".svg", Write: f.Save}, {Name: name + ".pdf", Write: f.Save}}
}

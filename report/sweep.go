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
func sweepArtifacts(s lab.Scenario, p lab.Protocol, spreads []lab.Spread, firstSeed uint64, seeds int, command string) []lab.Artifact {
	var names []string
	spread := plots.Spread{}
	runs := 0
	for _, m := range spreads {
		if len(m.Sorted) > 0 {
			spread.Samples = append(spread.Samples, plots.SpreadSample{X: float64(len(names)), Sorted: m.Sorted})
			names = append(names, m.Name)
			runs = max(runs, len(m.Sorted))
		}
	}
	spread.Name = fmt.Sprintf("%s, %d runs", cmp.Or(p.Family, p.Name), runs)
	f := plots.Spreads(fmt.Sprintf("%s (variation between seeds, %s)", titleOf(s), cmp.Or(p.Family, p.Name)),
		plots.Axis{Label: "per-run latency, longest response gap and time to first leader", Names: names},
		plots.Axis{Label: "time (ms)", Log: true}, plots.Boxes, spread)
	f.Caption = fmt.Sprintf("%d seeds: %s", seeds, shell.WithoutPath(command))
	f.Notes = []string{
		"Latencies and response gaps exclude operations invoked before the first leader was elected.",
		"For an operation without a response, the latency is the time that the client waited.",
		"Each percentile excludes runs in which fewer than five operations exceed it.",
	}
	name := fmt.Sprintf("seeds-from-%d", firstSeed)
	return []lab.Artifact{{Name: name + ".png", Write: f.Save}, {Name: name + ".svg", Write: f.Save}, {Name: name + ".pdf", Write: f.Save}}
}

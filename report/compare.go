package report

import (
	"context"
	"fmt"
	"html/template"
	"path/filepath"
	"strconv"

	"quorumlab/internal/system/parallel"
	"quorumlab/lab"

	"quorumlab/internal/system/outfile"
	"quorumlab/internal/text/names"
	"quorumlab/internal/text/shell"
	"quorumlab/linearizability"
	"quorumlab/plots"
)

// Comparison has the results of scenarios that ran on Raft and Paxos from the same seed.
type Comparison struct {
	Seed  uint64
	Pairs []Pair
}

// compared lists the protocols of a Pair. Its page and its sentences are made for two.
var compared = []lab.Protocol{lab.Raft, lab.Paxos}

// Pair is one scenario on Raft and Paxos.
type Pair struct {
	Scenario lab.Scenario
	Results  []*lab.Result // Raft, then Paxos
	Pictures []string      // names of the PNG files; each also exists as SVG, PDF and CSV
	Insets   []Inset       // the same pictures for a page
	// Playback is a part of a page. It shows both runs in the player with one cursor, and below it
	// their histories, faults and configurations. It needs the script of the Frame.
	Playback template.HTML
}

// Inset is a picture inside a page.
type Inset struct {
	Title   string
	Data    template.URL
	Caption string // one sentence; may be empty
}

// Verdict returns the worst verdict of all runs.
func (c *Comparison) Verdict() linearizability.Verdict {
	worst := linearizability.VerdictOK
	for _, pair := range c.Pairs {
		for _, r := range pair.Results {
			switch r.Verdict {
			case linearizability.VerdictViolation:
				return r.Verdict
			case linearizability.VerdictUnknown:
				worst = r.Verdict
			}
		}
	}
	return worst
}

// Compare runs scenarios on Raft and Paxos from the same seed and writes plots of each pair of
// runs into an existing folder. Zero workers means one per core. The result doesn't depend on the
// number of workers. Compare calls progress after each step, from one goroutine at a time.
func Compare(chosen []lab.Scenario, seed uint64, workers int, dir string, progress func(done, all int)) (*Comparison, error) {
	if progress == nil {
		progress = func(int, int) {}
	}
	c := &Comparison{Seed: seed}
	overviews := make([][]*lab.Overview, len(chosen)) // of each pair
	for _, s := range chosen {
		c.Pairs = append(c.Pairs, Pair{Scenario: s, Results: make([]*lab.Result, len(compared))})
	}
	protocols := compared
	for i := range overviews {
		overviews[i] = make([]*lab.Overview, len(protocols))
	}
	ctx, runs := context.Background(), len(chosen)*len(protocols)
	all := runs + len(c.Pairs)
	if err := parallel.For(ctx, workers, runs, func(run int) error {
		i, j := run/len(protocols), run%len(protocols)
		c.Pairs[i].Results[j], overviews[i][j] = lab.RunWithOverview(chosen[i], protocols[j], seed)
		return nil
	}, func(done int) { progress(done, all) }); err != nil {
		return nil, err
	}
	return c, parallel.For(ctx, workers, len(c.Pairs), func(i int) error { return c.Pairs[i].draw(dir, overviews[i]) },
		func(done int) { progress(runs+done, all) })
}

// draw writes the pictures of one scenario: latency over time for each protocol, then the
// distribution of latencies and the throughput of both. It also builds the playback.
func (p *Pair) draw(dir string, overviews []*lab.Overview) error {
	var runs []plots.Run
	save := func(name, command, caption string, f *plots.Figure) error {
		title := f.Title
		describe(f, p.Scenario, p.Results[0].Seed, command)
		name = names.File(p.Scenario.Name, "-") + "-" + name
		p.Pictures = append(p.Pictures, name+".png")
		inset, err := f.Inset()
		if err != nil {
			return err
		}
		p.Insets = append(p.Insets, Inset{title, Inline(inset), caption})
		slide := f.Slides()[0]
		for _, extension := range []string{".png", ".svg", ".pdf", ".csv"} {
			if err := outfile.Save(filepath.Join(dir, name+extension), slide.Save); err != nil {
				return err
			}
		}
		return nil
	}
	for i, r := range p.Results {
		runs = append(runs, r.Plot())
		diagram := runRenderer{r}.spaceTime(lab.Window{}, overviews[i])
		if err := outfile.Save(filepath.Join(dir, r.SpaceTimeName()), diagram.Save); err != nil {
			return err
		}
	}
	for i, f := range plots.LatenciesOverTime(runs...) {
		r := p.Results[i]
		caption := fmt.Sprintf("With %s, the longest time without an answer is %s, once there has been a leader.", r.Protocol.Family, r.Summary().Gap())
		if err := save("latency-"+r.Protocol.Name, r.Command(), caption, f); err != nil {
			return err
		}
	}
	command := shell.Quorumlab("compare", p.Scenario.Name, "--seed", strconv.FormatUint(p.Results[0].Seed, 10))
	if err := save("distribution", command, "A lower curve means faster answers. The slowest answers are on the right.", plots.LatencyDistribution(runs...)); err != nil {
		return err
	}
	if err := save("throughput", command, "A gap means that no client got an answer.", plots.ThroughputOverTime(runs...)); err != nil {
		return err
	}
	var err error
	p.Playback, err = p.record(overviews)
	return err
}

package comparison

import (
	"math/rand/v2"
	"time"

	"quorumlab/lab"

	"quorumlab/plots"
	"quorumlab/sim"
)

// The outage after a leader crash.
var failOver = Aspect{
	Name:  "fail-over",
	Title: "How long an outage lasts after the leader crashes",
	Setup: "Five servers in the data centre and eight clients that write. The leader crashes at a random moment and stays down. A client without an answer tries another server after 100 ms. " +
		"The outage has three parts: detection, until a server becomes a candidate; election, until one becomes leader; and the time until a client gets the first answer.",
	Cases: []string{"leader crash"},
	Metrics: []Metric{
		{Name: "outage", Unit: "ms"}, {Name: "until somebody stands", Unit: "ms", Label: "detection"}, {Name: "until somebody leads", Unit: "ms", Label: "election"}, {Name: "until somebody is answered", Unit: "ms", Label: "first answer"},
		{Name: "median election", Unit: "ms", Median: true}, {Name: "rounds", Label: "rounds of election messages"}, {Name: "elections"}, {Name: "election messages"},
	},
	Trials:  100,
	measure: measureFailOver,
	where:   func(string) string { return "After a leader crash, " },
	explain: explainFailOver,
	draw:    drawFailOver,
}

func measureFailOver(p lab.Protocol, _ string, seed uint64) (numbers, error) {
	const steady = 700 * time.Millisecond
	crash := steady + time.Duration(rand.New(rand.NewPCG(seed, 1)).Int64N(int64(200*time.Millisecond)))
	watch, leaderless := &elections{servers: 5}, 0
	b := bench{
		servers: 5, world: dataCentre(), clients: closedLoops(8, 10*time.Millisecond), warm: crash, span: time.Second,
		faults: func(*rand.Rand, int) sim.Schedule {
			return sim.Schedule{sim.Crash{Span: sim.Span{Start: sim.Duration(crash)}, Target: sim.Leader}}
		},
		prepare: watch.observe,
		done: func(answers int) bool { // once the new leader has answered
			if watch.world.Leader() == 0 {
				leaderless = answers
			}
			return answers > leaderless
		},
	}
	o, err := b.run(p, seed)
	if err != nil {
		return nil, err
	}
	last := o.Leaders[len(o.Leaders)-1]
	if last.At <= crash {
		return numbers{}, nil // there is no new leader yet
	}
	for _, l := range o.Leaders {
		if l.At > crash {
			last = l
			break
		}
	}
	sent := watch.between(watch.types(o.Leaders, steady-200*time.Millisecond, crash), crash, last.At)
	back := firstAnswer(o, last.At)
	if len(sent) == 0 || back == 0 {
		return numbers{}, nil
	}
	return numbers{
		"outage":                     milliseconds(back - crash),
		"until somebody stands":      milliseconds(sent[0].at - crash),
		"until somebody leads":       milliseconds(last.At - sent[0].at),
		"median election":            milliseconds(last.At - sent[0].at),
		"until somebody is answered": milliseconds(back - last.At),
		"rounds":                     float64(rounds(sent, last.Leader)),
		"elections":                  float64(countBroadcasts(sent)) / max(1, float64(rounds(sent, last.Leader))),
		"election messages":          float64(len(sent)),
	}, nil
}

func explainFailOver(t *Table) []string {
	which := t.Aspect.Cases[0]
	phases := []claim{
		{metric: "until somebody stands", text: "{P} servers take {longer} to detect the crash"},
		{metric: "until somebody leads", text: "{P}'s election takes {longer}"},
		{metric: "until somebody is answered", text: "{P}'s first answer after the election takes {longer}"},
	}
	all := t.compare(which, claim{metric: "outage", text: "{P}'s outage lasts {longer}"}, phases...)
	all = append(all, t.compare(which, claim{metric: "median election", text: "{P}'s median election takes {longer}"},
		claim{metric: "rounds", text: "{P} candidates need more rounds of messages"},
		claim{metric: "elections", text: "{P} needs more elections"})...)
	return append(all, t.each(t.longestPhase)...)
}

// longestPhase names the part of the outage that takes the most time.
func (t *Table) longestPhase(protocol int) string {
	which := t.Aspect.Cases[0]
	longest, total, name := 0.0, 0.0, ""
	for _, phase := range []struct{ metric, name string }{
		{"until somebody stands", "detecting the crash"}, {"until somebody leads", "the election"}, {"until somebody is answered", "the first answer after the election"},
	} {
		if !t.has(protocol, which, phase.metric) {
			return ""
		}
		v := t.Mean(which, phase.metric, protocol)
		total += v
		if v > longest {
			longest, name = v, phase.name
		}
	}
	switch {
	case total == 0:
		return ""
	case longest > total/2:
		return name + " takes most of the outage"
	}
	return name + " is the longest part of the outage"
}

func drawFailOver(t *Table) []Picture {
	which := t.Aspect.Cases[0]
	chart := func(heading, metric string) plots.Chart {
		c := plots.Chart{Heading: heading, X: plots.Axis{Label: "time (ms)"}, Y: plots.Axis{Label: "fraction of crashes", Min: 0, Max: 1}}
		for i, name := range t.Protocols {
			c.Curves = append(c.Curves, plots.Curve{Name: name, Points: plots.Distribution(t.Sorted(which, metric, i)), Style: plots.Step, Series: i})
		}
		return c
	}
	return []Picture{{"compare-fail-over", plots.Charts("Outage after a leader crash",
		chart("whole outage", "outage"),
		chart("detection: until a server becomes a candidate", "until somebody stands"),
		chart("election: until one becomes leader", "until somebody leads"))}}
}

package comparison

import (
	"math/rand/v2"
	"time"

	"quorumlab/internal/measure/served"
	"quorumlab/internal/study"
	"quorumlab/lab"

	"quorumlab/sim"
)

// partitions measures availability during network partitions.
var partitions = Aspect{
	Name:  "partitions",
	Title: "Availability under network partitions",
	Setup: "Five servers in one data centre, partitioned for four seconds. Eight writing clients can reach every server. " +
		"Availability is the uptime percentage; a response gap of 100 ms or more is counted as downtime. " +
		"A leader has missing entries if its log was missing a committed entry when it became a candidate.",
	Cases: []string{
		"halves", "random-halves", "isolate-one", "isolate-leader", "minority-third", "bridge", "majorities-ring", "one-way",
		"partial-pairs", "quorum-loss", "chained", constrainedElection, flapping,
	},
	Metrics: []Metric{
		{Name: "available", Unit: "% of the time", Label: "availability"}, {Name: "leaders elected"}, {Name: "calls for election", Label: "vote broadcasts, including retries"},
		{Name: "leaders that lacked entries", Label: "leaders with missing entries"},
	},
	Trials:      100,
	brief:       "5 servers, 8 clients, election timeout of 150–300 ms, a 4 s network partition.",
	measure:     measurePartition,
	where:       func(which string) string { return "during the " + which + " partition" },
	noun:        "partitions",
	results:     []result{{metric: "available", high: true, dependsOnElections: true}},
	counts:      []string{"leaders elected", "calls for election", "leaders that lacked entries"},
	typical:     "halves",
	experiments: []experiment{{upToDateLeader, "available", []string{constrainedElection}}},
	draw:        drawPartitions,
}

// The times at which the network partition starts and ends.
const (
	partitionFrom  = time.Second
	partitionUntil = 5 * time.Second
)

// These two cases have dedicated fault types. Every other case is named after a sim.Shape.
const (
	constrainedElection = "constrained-election"
	flapping            = "flapping"
)

// shape returns the network partition to inject in a trial.
func shape(at trial) sim.Fault {
	span := sim.Between(partitionFrom, partitionUntil)
	switch at.which {
	case constrainedElection:
		lag := 75 * time.Millisecond // shorter than the minimum election timeout
		if at.without == upToDateLeader {
			lag = time.Nanosecond
		}
		return sim.ConstrainedElection{Span: span, Lag: sim.Duration(lag)}
	case flapping:
		return sim.Flapping{Partition: sim.Partition{Span: span, Side: sim.Leader}, Period: sim.Duration(time.Second)}
	}
	return sim.Shape{Span: span, Name: sim.ShapeName(at.which)}
}

func measurePartition(p lab.Protocol, at trial) (numbers, error) {
	watch := &elections{servers: 5, from: partitionFrom, until: partitionUntil}
	b := bench{
		servers: 5, world: dataCentre(), clients: closedLoops(8, 60*time.Millisecond), warm: partitionFrom, span: partitionUntil - partitionFrom,
		faults:  func(*rand.Rand, int) sim.Schedule { return sim.Schedule{shape(at)} },
		prepare: watch.observe,
	}
	o, err := b.run(p, at)
	if err != nil {
		return nil, err
	}
	service := study.Served(o.Result)
	service.Window = served.Span{Start: partitionFrom, End: partitionUntil}
	elected := 0
	for _, l := range o.Result.Leaders {
		if l.At > partitionFrom && l.At <= partitionUntil {
			elected++
		}
	}
	return numbers{
		"available":                   service.Availability(service.Outages(served.DefaultOutage)),
		"leaders elected":             float64(elected),
		"calls for election":          float64(countBroadcasts(watch.candidacies)),
		"leaders that lacked entries": float64(watch.led),
	}, nil
}

func drawPartitions(t *Table) []Picture {
	chart := t.chartByName("partition", "availability (% of the time)", "available")
	for _, curve := range chart.Curves {
		for i := range curve.Band {
			curve.Band[i].Low = max(curve.Band[i].Low, 0)
			curve.Band[i].High = min(curve.Band[i].High, 100)
		}
	}
	return []Picture{t.slide("compare-partitions", "Availability during a network partition, by topology", t.differenceOrTypical("available"), chart)}
}

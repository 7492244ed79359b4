package experiment

import (
	"fmt"
	"strconv"
	"strings"

	"quorumlab/plots"
)

// drawQuorumLatency plots the mean commit latency against cluster size.
func drawQuorumLatency(r *Result) []Picture {
	chart := plots.Chart{
		X: plots.Axis{Label: "servers", Min: 1.5, Max: 9.5},
		Y: plots.Axis{Label: "mean commit latency"},
	}
	shapes := []struct{ name, key string }{
		{"exponential round trip", "rtt=exp"}, {"uniform round trip", "rtt=uniform"},
		{"exponential one-way delays", "legs=exp"}, {"uniform one-way delays", "legs=uniform"},
	}
	for i, shape := range shapes {
		which, distribution, _ := strings.Cut(shape.key, "=")
		t, err := parseTrip(distribution, which == "legs")
		if err != nil {
			continue
		}
		curve, dots := plots.Curve{Name: shape.name, Series: i}, plots.Curve{Style: plots.Dots, Series: i}
		for n := 2; n <= 9; n++ {
			curve.Points = append(curve.Points, plots.Point{X: float64(n), Y: (orderStatistic{n / 2, n - 1, t.roundTrip}).mean()})
			if m, ok := r.value(fmt.Sprintf("n=%d,%s", n, shape.key), "mean"); ok {
				dots.Points = append(dots.Points, plots.Point{X: float64(n), Y: m})
			}
		}
		chart.Curves = append(chart.Curves, curve, dots)
	}
	f := plots.Charts("Commit latency by cluster size", chart)
	f.Caption = "Lines: predicted from order statistics. Dots: measured. Exponential delays have a mean of 1, and uniform delays range from 0 to 1."
	return []Picture{{"quorum-latency", f}}
}

// drawQueueing plots the mean waiting time against utilisation.
func drawQueueing(r *Result) []Picture {
	chart := plots.Chart{
		X: plots.Axis{Label: "utilisation ρ", Min: 0, Max: 0.95},
		Y: plots.Axis{Label: "mean waiting time (service times)", Min: 0, Max: 16},
	}
	for i, kind := range []string{"M/M/1", "M/D/1"} {
		curve, dots := plots.Curve{Name: kind, Series: i}, plots.Curve{Style: plots.Dots, Series: i}
		for step := 1; step <= 94; step++ {
			rho := float64(step) / 100
			wait := rho / (1 - rho) / float64(1+i)
			curve.Points = append(curve.Points, plots.Point{X: rho, Y: wait})
		}
		for _, c := range r.cases {
			name, load, _ := strings.Cut(c.Name, ",rho=")
			rho, err := strconv.ParseFloat(load, 64)
			if wait, ok := r.value(c.Name, "wait"); ok && err == nil && strings.HasSuffix(name, kind) {
				dots.Points = append(dots.Points, plots.Point{X: rho, Y: wait})
			}
		}
		chart.Curves = append(chart.Curves, curve, dots)
	}
	f := plots.Charts("Request waiting time by utilisation", chart)
	f.Caption = "Lines: predicted by queueing theory. Dots: measured for a CPU, a link and a disk."
	return []Picture{{"queueing", f}}
}

// drawConstantDelay plots WAN commit latency for each leader region, comparing majority quorums
// with a smaller phase 2 quorum.
func drawConstantDelay(r *Result) []Picture {
	chart := plots.Chart{
		X: plots.Axis{Label: "leader's region", Names: regions},
		Y: plots.Axis{Label: "commit latency (ms)"},
	}
	for i, kind := range []struct{ name, prefix string }{
		{"majority of 5: Raft", "wan/raft/"}, {"majority of 5: Multi-Paxos", "wan/paxos/"}, {"2 of 5 in phase 2, 4 of 5 in phase 1", "wan-quorum-2/paxos/"},
	} {
		dots := plots.Curve{Name: kind.name, Style: plots.Dots, Series: i}
		if i == 1 {
			dots.Style = plots.Rings
		}
		for x, region := range regions {
			if v, ok := r.value(kind.prefix+region, "commit"); ok {
				dots.Points = append(dots.Points, plots.Point{X: float64(x), Y: v})
			}
		}
		if len(dots.Points) > 0 {
			chart.Curves = append(chart.Curves, dots)
		}
	}
	if len(chart.Curves) == 0 {
		return nil
	}
	return []Picture{{"flexible-quorums", plots.Charts("Intercontinental commit latency by quorum size", chart)}}
}

package report

import (
	"quorumlab/plots"
	"quorumlab/scenarios/mqjudge"
)

// queueFigure plots the state of a message queue over time, as observed by its clients.
func queueFigure(m *mqjudge.Record, run plots.Run) *plots.Figure {
	gauge := func(heading, label string, all []mqjudge.Series) plots.Gauge {
		g := plots.Gauge{Heading: heading, Label: label}
		for _, s := range all {
			readings := []plots.Reading{{}} // every series is zero until its first change
			for i, at := range s.At {
				readings = append(readings, plots.Reading{At: at, Value: float64(s.To[i])})
			}
			g.Series = append(g.Series, plots.GaugeSeries{Name: s.Name, Readings: readings})
		}
		return g
	}
	var gauges []plots.Gauge
	for _, g := range []plots.Gauge{
		gauge("Confirmed but not yet acknowledged", "messages", m.Depth),
		gauge("Cumulative redeliveries", "deliveries", m.Redeliveries),
		gauge("Cumulative dead letters", "messages", m.DeadLetters),
		gauge("Consumer group lag", "records", m.Lag),
	} {
		if len(g.Series) > 0 {
			gauges = append(gauges, g)
		}
	}
	return plots.Gauges("Queues and logs", run, gauges...)
}

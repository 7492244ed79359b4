package experiment

import (
	"fmt"
	"strconv"
	"strings"

	"quorumlab/plots"
)

// drawLogs draws the initial logs next to the logs that result from an election in Paxos and in
// Raft.
func drawLogs(r *Result) []Picture {
	columns := []string{"1", "2", "3", "4"}
	logs := func(heading string, rows ...[]string) plots.Matrix {
		m := plots.Matrix{Heading: heading, Columns: columns}
		for i, words := range rows {
			row := plots.MatrixRow{Name: fmt.Sprintf("s%d", i+1)}
			for _, word := range words {
				n, _ := strconv.Atoi(word[:1])
				row.Cells = append(row.Cells, plots.Cell{Text: word, Shade: plots.Kinds + plots.Shade(n)})
			}
			m.Rows = append(m.Rows, row)
		}
		return m
	}
	var before [][]string
	for _, log := range pastLogs {
		before = append(before, strings.Fields(log))
	}
	paxosAfter, raftAfter := logsAfter(r.Seed)
	f := plots.Matrices("The same logs in Paxos and in Raft (term or ballot: value)",
		logs("before the election; s3 is down", before...),
		logs("Paxos: s1 wins ballot 4 with s2's promise", paxosAfter...),
		logs("Raft: s1 cannot win; s2 wins, and old entries keep their terms", raftAfter...))
	f.Caption = "A dot is the no-op entry at the start of a Raft term."
	return []Picture{{"paxos-raft-logs", f}}
}

// drawKafkaLog draws a matrix of anomaly counts, with one row per case.
func drawKafkaLog(r *Result) []Picture {
	m := plots.Matrix{Columns: []string{"missing", "lost", "twice", "conflict", "poll back", "send back", "skipped", "rejected"}}
	metrics := []string{missingAtEndMetric, "lost-write", "duplicate", "inconsistent", "nonmonotonic-poll", "nonmonotonic-send", "poll-skip", "refused"}
	for _, c := range r.cases {
		row := plots.MatrixRow{Name: c.Name}
		for _, metric := range metrics {
			count, _ := r.value(c.Name, metric)
			cell := plots.Cell{Text: fmt.Sprintf("%.0f", count), Shade: plots.Good}
			switch {
			case count == 0:
			case metric == "lost-write", metric == missingAtEndMetric:
				cell.Shade = plots.Bad
			default:
				cell.Shade = plots.Middling
			}
			row.Cells = append(row.Cells, cell)
		}
		m.Rows = append(m.Rows, row)
	}
	f := plots.Matrices("Anomalies in a log with in-sync replicas", m)
	f.Caption = fmt.Sprintf("Totals over %d runs. Missing: acknowledged, but not in the final log. Lost: missing and never read. Conflict: one offset had two values. Back: an offset went backwards. Rejected: too few replicas were in sync.", r.Trials)
	return []Picture{{"kafka-log", f}}
}

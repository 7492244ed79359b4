// Package plots draws runs of a cluster and other measurements.
//
// # Runs
//
// A [Run] is plain data: operations, faults and leader changes. Several functions turn it into a
// [Figure], which can be saved as PNG, SVG or PDF:
//
//   - [LatencyOverTime] draws a point for each operation, with the faults behind them.
//     [LatencyQuantiles] summarises the same data. [ConfirmationsOverTime] also marks the messages that
//     a broker has lost.
//   - [LatencyOfRuns] draws the points of several runs on one slide.
//   - [LatencyDistribution] compares several runs by percentile, with room for the tail.
//   - [ThroughputOverTime] draws operations per second. It shows how long an outage lasted.
//   - [Roles] draws which server was leader in which term, [LogReplication] the logs, [MessageCounts]
//     the messages, and [Gauges] any value that changes over time.
//
// # Other pictures
//
//   - [Intervals] draws a few operations from call to return, to explain a violation.
//   - [Charts] draws curves with error bands and formulas, or stacked bars, [Matrices] tables of shaded
//     cells, and [Spreads] how the results of many seeds vary.
//   - [Slide] draws the same charts on a 16:9 slide with one finding, as studies do. [Figure.Slides] lays
//     any other figure out for such slides.
//   - A [Diagram] is a space-time diagram with every message. It is SVG made without gonum/plot,
//     so that a page can find its parts.
//
// # Rules
//
//   - A picture that leaves something out says so below it, for example if there are too many
//     operations to draw.
//   - Latencies leave out the operations that were called before the first leader existed. For a queue,
//     they are the times from publish to acknowledgement.
//   - A percentile is shown only if at least five operations are beyond it.
//   - An operation with an unknown outcome is drawn at the time when the client gave up. It never
//     looks like a failed one.
//   - Colours are those of Okabe and Ito, and of Paul Tol for stacked bars. Readers with colour
//     blindness can tell them apart.
//     Shapes and dashes differ too. All colours, fonts and sizes are in style.go.
//   - Raft is blue and Paxos is vermillion in every picture. A curve or run belongs to the protocol
//     that its name begins with.
//   - Legends and fault labels are above a panel, where they can't cover data.
//   - Equal data give equal bytes.
package plots

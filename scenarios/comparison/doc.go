// Package comparison measures protocols under the same workload, network, faults and seeds, and
// reports the differences. A [Study] says what to vary and what to measure:
//
//	comparison.Test(t, comparison.Study{
//		Scenario: lab.Scenario{Duration: 5 * time.Second},
//		Vary:     comparison.Vary("servers", 3, 5, 7, 9),
//		Measure:  []comparison.Measure{comparison.P50, comparison.P99},
//	})
//
// [Test] prints a table with 95 % intervals, and says whether Raft and Paxos are alike, different or
// undecided. With go test -artifacts, it also writes a figure. docs/reference explains the settings,
// the measures and the statistics.
//
// The rest of this text is about the fixed comparison that "quorumlab compare" makes without --vary.
//
// # Aspects
//
// An [Aspect] is one property: the cost of a command, latency under load, the outage after a
// leader crash, availability under partitions. It has several cases. [Run] measures each case
// from several seeds on both protocols, using all cores. The result depends only on the seed.
//
// # Results
//
// [Report.Summary] first says in how many measurements the protocols are alike, different or
// undecided. These words mean the same as in a study, and each aspect is corrected for the number of its
// comparisons. All sentences are derived from the measurements.
//
// A difference follows from the protocols if Howard and Mortier ("Paxos vs Raft", PaPoC 2020) name
// its cause, and a control confirms it: the same seeds without the cause must remove more than half
// of the gap. Only such a [Finding] is advice. Other differences may be those of packages raft and
// paxos, and no cause is stated. Each finding says in how many cases it occurs.
//
// # Limits
//
// The comparison is between packages raft and paxos, in the simulator. They run on equal terms:
// with the same options, and the same rules where the papers leave a choice (docs/reference/terms.md). Bytes are
// what node.Sizer estimates. Other implementations may differ more, and the count of alike
// measurements depends on which cases were chosen.
package comparison

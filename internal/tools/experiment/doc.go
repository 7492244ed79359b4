// Package experiment reproduces published results with Quorumlab's protocols and simulator. The
// setups and expected values come from papers, theses, published data sets and formulas. These
// experiments validate the simulator: if it could not reproduce known results, its other results
// could not be trusted.
//
// # Experiments
//
// An [Experiment] consists of a list of cases. Each [Case] runs independent trials on small
// clusters and produces a [Row] for each metric, containing the measured value, the published value
// and a tolerance. A trial's seed is derived from the experiment's seed, the case name and the
// trial number, so the results do not depend on the number of workers or on which other cases are
// run.
//
// Some experiments also accept custom cases that the source does not cover, such as election
// timeouts of 20 to 60 ms. Their rows have no published value unless a formula predicts one.
//
// # Tolerances
//
// Tolerances are absolute, in the unit of the metric. They are chosen together with the published
// value, and are never adjusted to fit the result. If a source does not describe its setup in
// enough detail, its values are shown for reference but not checked.
//
// # Trials
//
// Trials run the real implementations from packages raft, paxos and synod, configured as in the
// source. Everything else is simplified so that a trial takes about 0.1 ms; for example, an
// isolated server is replaced by a machine that does nothing. Most trials skip invariant checks,
// which other tests cover.
package experiment

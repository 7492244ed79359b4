// Package internal is the parent of the packages that users cannot import. They are listed here by
// layer, as defined in docs/development/architecture.md:
//
//	1  text        text input and output
//	1  system      operating system access
//	1  testing     test helpers
//	2  wal         the protocols' write-ahead log
//	2  consensus   small components that the protocols share, such as large snapshots
//	3  simulation  fake machines, random streams, fault fields, the recorded events of runs
//	4  queue       Kafka's state machine, consumer channels, the simulated MQTT broker
//	4  server      the real queue server: setup, virtual hosts, HTTP interface
//	5  checkers    the rules in the Raft and Paxos papers, weaker guarantees, history files
//	6  narrative   the causal record, the timelines and diagrams that derive from it, and captions
//	6  measure     measurements of one run, and statistics
//	6  study       measurements across multiple values of a setting
//	7  draw        canvases, slides, the figures of studies, and the player's recordings
//	8  tools       implementations of the subcommands
//	8  grading     the graders for the exercises in docs/exercises
//	9  suites      packages and separate modules that contain only tests
//	9  released    files that earlier releases saved
//
// The tests in this directory check the links, commands and code in the documentation. They also
// enforce the rules in DEVELOPMENT.md, because violations are easy to miss in review: a protocol that
// reads the wall clock, or a checker that uses the code it checks, silently produces wrong results.
package internal

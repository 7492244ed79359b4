// Package internal is the parent of the packages that users cannot import. They are listed here by
// layer, as defined in docs/development/architecture.md:
//
//	1  text, system, testing  text input and output, operating system access, test helpers
//	2  wal, blob              the protocols' write-ahead log, and large snapshots
//	2  shortcut               local reads and duplicate requests, for simulations only
//	3  simulation             code shared by sim, trace and explore
//	3  simulation/causal      the record of which event caused which
//	4  history                history file parsers, and checkers for weaker guarantees
//	4  raftrules, paxosrules  checkers for the rules in the Raft and Paxos papers
//	4  paperrules             code shared by raftrules and paxosrules
//	5  queue                  Kafka's state machine, consumer channels, views of the queue
//	5  server                 the real queue server: setup, virtual hosts, HTTP interface
//	6  study                  measurements across multiple values of a setting
//	6  sequence               selection of the events in a sequence diagram
//	7  sequence/slide         layout and drawing of sequence diagrams and history slides
//	7  canvas                 SVG, PNG and PDF canvases for diagrams and plots
//	7  study/figure           figures for studies
//	8  tools                  implementations of the subcommands
//	8  grading                the graders for the exercises in docs/exercises
//
// The browser and clients directories are separate modules that contain only tests.
//
// The tests in this directory check the links, commands and code in the documentation. They also
// enforce the rules in DEVELOPMENT.md, because violations are easy to miss in review: a protocol that
// reads the wall clock, or a checker that uses the code it checks, silently produces wrong results.
package internal

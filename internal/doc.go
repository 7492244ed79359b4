// Package internal is the folder of the packages that users don't import. It is sorted by the layers
// of docs/development/architecture.md:
//
//	1  text, system, testing  files that users write, the operating system, helpers for tests
//	2  wal, blob              the protocols' write-ahead log, and large snapshots
//	3  worlds                 what sim, trace and explore share
//	4  history                readers of histories, and checkers of weaker promises
//	5  queue                  Kafka's state machine, consumer channels, views of the queue
//	5  server                 the real queue server: its assembly, virtual hosts, the HTTP port
//	6  study                  measurements over several values of a setting
//	7  study/figure           their figures
//	8  tools                  the work of the commands
//	8  grading                the graders for the exercises in docs/exercises
//	9  released               the names and files that later releases must keep
//
// The folders browser and clients are separate modules, which have only tests.
//
// The tests in this directory check the links, commands and code in the documentation. They also
// enforce the rules in DEVELOPMENT.md, because violations are easy to miss in review: a protocol that
// reads the wall clock, or a checker that uses the code it checks, silently produces wrong results.
package internal

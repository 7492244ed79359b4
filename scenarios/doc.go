// Package scenarios runs fault scenarios on Raft and Paxos, compares the two, and makes plots for
// teaching. You use it through its tests, which have one short file for each subject:
//
//	three tests that show the whole:       go test ./scenarios/tour -v -artifacts
//	all scenarios:                         go test ./scenarios
//	one scenario, and what was checked:    go test ./scenarios -run LeaderCrash -v
//	one run, with its page and plots:      go test ./scenarios -run LeaderCrash/raft -seed 1 -v -artifacts
//	random faults:                         go test ./scenarios -run Swarm -seed 7 -seeds 100
//	measurements of both protocols:        go test ./scenarios -run Compare -v
//	studies, each with its figure:         go test ./scenarios -run Gallery -v -artifacts
//	plots for a lecture:                   go test ./scenarios -run Plot -v -artifacts
//	the names of all tests:                go test ./scenarios -list .
//
// Files are written to the folder _artifacts. Read first_test.go, and then change a fault in
// crashes_test.go and see what happens. To test a protocol of your own, see [lab.Test].
//
// Each file of fault scenarios uses only the public API and no other file, so you can copy it into your
// own module.
//
// The exported names only forward to packages [lab] and [report], and are deprecated.
package scenarios

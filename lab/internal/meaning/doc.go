// Package meaning tests that equivalent ways of writing a scenario behave identically. The tests
// use only exported names. Their cases are generated from the fields of Scenario, its With methods
// and the settings table, so new options are covered automatically. QUORUMLAB_SLOW=all runs every
// case, and other test runs use a sample.
//
// The tests are in a separate package because they import packages that depend on lab. As part of
// lab's own tests, they would force Go to compile those packages a second time.
package meaning

//go:build !quorumlab

package mqsim

// Importing package report enables HTML reports for -artifacts. The process that hosts the programs
// is built without this file, to save time.
import _ "quorumlab/report"

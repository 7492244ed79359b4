package raft

import "embed"

// Traces contains the example traces from testdata/traces, in the format of package trace.
//
//go:embed testdata/traces
var Traces embed.FS

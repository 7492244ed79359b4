// Package causal records which event of a run caused which.
//
// Every call to a handler has one cause: the call that sent its message, set its timer or started
// its sync. A [Record] stores these calls and messages compactly enough for studies, which record
// thousands of runs. A [History] extends a Record with the message bodies, server states, logs and
// faults that are needed to show a single run to a reader.
//
// Recording never changes a run, so a test records by repeating the run that it wants to explain.
package causal

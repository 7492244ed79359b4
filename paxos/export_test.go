package paxos

// NewUnchecked is like New, but skips validation, so that tests can show the effect of an invalid
// configuration.
var NewUnchecked = newServer

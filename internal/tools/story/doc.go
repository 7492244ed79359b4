// Package story presents case studies of classic consensus bugs and their fixes: Figure 8 of the
// Raft paper, the 2015 membership change bug, stale lease reads, a server that disrupts the cluster
// when it rejoins, the Cloudflare outage of November 2020, fsync failures, dueling proposers, and
// Kafka's late commit.
//
// A [Story] is a case study, consisting of explanatory text and a list of demonstrations, called
// acts. The text explains what to look for, what happens and why, and ends with further reading and
// a question for the student. Each [Act] runs one of Quorumlab's protocols, either correctly
// configured or with a setting that exposes the bug, and reports whether the expected behaviour
// occurred. The package's tests run every act.
//
// Some bugs are too dangerous to offer as a setting. These exist as planted bugs instead, and the
// case study prints the command that runs them.
//
// Where package experiment already demonstrates the behaviour, the act reuses that experiment.
package story

// Package reference is a deliberately simple second implementation of the message queue, used as a
// test oracle for package mq. It uses linear searches, checks for expired leases on every command,
// and has no encoding or snapshots. It shares only the command and result types and a few helpers,
// such as mq.Partition, with package mq.
//
// The tests of package mq apply the same random commands to both implementations and compare their
// responses and states. Package lab also applies each run's commands to a reference machine, in the
// same order as the replicas. This catches responses that are wrong on every replica, which
// comparing the replicas with each other cannot detect.
package reference

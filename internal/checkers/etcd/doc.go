// Package etcd checks the histories in etcd's robustness test reports. These histories contain
// range reads, transactions, leases and deletions, and every response includes the store's
// revision.
//
// A general linearizability search needs memory that grows with the number of concurrent
// operations, and with every write whose outcome is unknown. The revisions make such a search
// unnecessary, because they determine the order of all writes. [History.Check] therefore replays
// the writes once and compares the responses. A million operations take a few seconds and a few
// hundred megabytes.
//
// Clients may also watch keys. Check compares their events with the changes at each revision, and
// verifies etcd's watch guarantees: events are ordered, unique and complete.
//
// The only remaining uncertainty is the revision of each write that received no response. Reads
// usually resolve it, because they return each key's modification revision and its version, which
// counts the writes to the key. See checker.plan.
package etcd

package story

var fsyncFailure = Story{
	Name:    "fsync-failure",
	Title:   "A sync fails, the retry succeeds, and the data is lost",
	Watch:   `The failed syncs, and whether any acknowledged write is lost.`,
	Happens: `A disk sync fails on one server, which exits instead of retrying. Half a second later, all servers crash, so only the data on disk survives. When they restart, no acknowledged write is missing. The planted bug below retries the sync instead, and trusts the result of the retry.`,
	Why:     `After a failed sync, many file systems mark the dirty pages as clean anyway. The pages remain in memory, so reads return the new data, and a second sync succeeds because it finds nothing to write. Only a crash reveals that the data never reached the disk. After a failed sync, a process therefore cannot know what is on disk, even if a retry succeeds. PostgreSQL relied on such retries for twenty years, until 2018.`,
	Read: []string{
		"Rebello et al., Can Applications Recover from fsync Failures?, USENIX ATC 2020",
		"sim.FailedSync: the fault; raft/journal.go and paxos/storage.go: how the servers handle it",
	},
	Question: `The server exits, and reads its files again when it restarts. What happens if the operating system has not crashed, so the unwritten pages are still in its page cache?`,
	Runs:     []string{"fsync-failure-fixed/raft/1?v=8&at=fault"},
	Acts: []Act{
		{Name: "Raft: a server exits after a failed sync", Promise: "syncs fail, but no acknowledged write is lost", play: measured("storage-faults", 4, "raft/failed-sync")},
		{Name: "Paxos: the same", Promise: "syncs fail, but no acknowledged write is lost", play: measured("storage-faults", 4, "paxos/failed-sync")},
	},
	Bugs: []string{"fsync-retry-believed"},
}

package story

var fsyncFailure = Story{
	Name:    "fsync-failure",
	Title:   "A sync fails, a second one succeeds, and the data is gone",
	Watch:   `The syncs that fail, and whether an acknowledged write is lost.`,
	Happens: `A sync of one server fails. The server doesn't retry: it exits. Half a second later all servers crash, so that only the data on the disks is left. They restart, and no acknowledged write is missing. The planted bug below retries the sync instead, and believes the second answer.`,
	Why:     `After a failed sync, many file systems mark the pages as clean anyway. The pages are still in memory, so reads return the new data. A second sync finds nothing to write and succeeds. Only a crash reveals that the data never reached the disk. So after a failed sync, a process can't trust what it knows about its disk, even if a second sync succeeds. PostgreSQL trusted such retries for twenty years, until 2018.`,
	Read: []string{
		"Rebello et al., Can Applications Recover from fsync Failures?, USENIX ATC 2020",
		"sim/failedsync.go: the fault; raft/journal.go and paxos/storage.go: what the servers do",
	},
	Question: `The server exits and reads its files again when it restarts. What if the pages are still in the cache of the operating system, which has not crashed?`,
	Runs:     []string{"fsync-failure-fixed/raft/1?v=2&at=fault"},
	Acts: []Act{
		{Name: "Raft: a server exits after a failed sync", Promise: "syncs fail, and nothing is lost", play: measured("storage-faults", 4, "raft/failed-sync")},
		{Name: "Paxos: the same", Promise: "syncs fail, and nothing is lost", play: measured("storage-faults", 4, "paxos/failed-sync")},
	},
	Bugs: []string{"fsync-retry-believed"},
}

package study

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"quorumlab/internal/measure/served"
	"quorumlab/plots/data"
)

// slowDisks returns the periods of slow disks that delay the workload. If the workload contains writes,
// reads that bypass the disks are ignored, because it is a matter of chance whether a run contains such a
// read in a given period.
func (r *run) slowDisks() []served.SlowDisks {
	protocol := r.Result.Protocol
	if len(r.disks.Slow) == 0 || protocol.Promises().MayForget {
		return nil
	}
	onlyReads := r.workloadOnlyReads()
	switch {
	case onlyReads && readsBypassLog(r.Result.Scenario.Settings.Reads):
		return nil
	case isRaftOrPaxos(protocol):
		return r.disks.Slow
	}
	requests := r.Served.Requests
	if !onlyReads {
		requests = slices.DeleteFunc(slices.Clone(requests), r.isRead)
	}
	return slices.DeleteFunc(slices.Clone(r.disks.Slow), func(slow served.SlowDisks) bool { return bypassDisks(requests, slow) })
}

// bypassDisks reports whether most of the requests in a period completed faster than a sync, which shows that
// a custom protocol does not wait for its disks. A single request may have been lucky, if sync times vary.
func bypassDisks(requests []served.Job, slow served.SlowDisks) bool {
	issued, prompt := 0, 0
	for _, j := range requests {
		if j.Start < slow.Start || j.Start >= slow.End {
			continue
		}
		issued++
		if j.Outcome == data.OK && j.End < slow.End && j.Length() < slow.Sync {
			prompt++
		}
	}
	return 2*prompt > issued
}

func (r *run) isRead(j served.Job) bool {
	return r.service.Reads[served.RequestID{Client: j.Machine(), Start: j.Start}]
}

// workloadOnlyReads reports whether the workload generates no writes. It samples the generator, because
// the few requests of a quiet run may all be reads by chance.
func (r *run) workloadOnlyReads() bool {
	const samples = 1000
	newClient := r.Result.Scenario.Workload.Client
	isWrite := func(j served.Job) bool { return !r.isRead(j) }
	if newClient == nil || slices.ContainsFunc(r.Served.Requests, isWrite) {
		return false
	}
	onlyReads := true
	err := callUser("the workload's Client function", func() {
		next, random := newClient(), rand.New(rand.NewPCG(0, 0))
		for number := 1; onlyReads && number <= samples; number++ {
			onlyReads = next(random, number).ReadOnly
		}
	})
	r.userError = cmp.Or(r.userError, err)
	return onlyReads
}

package maelstrom

import (
	"cmp"
	"errors"

	"quorumlab/lab"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
)

// runLog finds the driver and the cluster that produced a lab.Result. Package lab may create drivers
// that never run, and may perform follow-up runs, so neither the first nor the latest will do.
type runLog struct {
	started *cluster // the cluster of the current run
	checked []checkedRun
}

type checkedRun struct {
	driver      *driver
	cluster     *cluster
	fingerprint uint64
}

// loggedDriver adds its run to a log when that run is checked.
type loggedDriver struct {
	*driver
	log *runLog
}

func (d loggedDriver) Check(end workload.End) workload.Findings {
	c := d.log.started
	d.log.checked = append(d.log.checked, checkedRun{d.driver, c, c.world.Fingerprint()})
	return d.driver.Check(end)
}

// runOf returns the run that produced result. If that run was never checked, the returned run has an
// error instead of a verdict.
func (l *runLog) runOf(result *lab.Result) *run {
	for _, c := range l.checked {
		if c.fingerprint == result.Fingerprint {
			result.Fingerprint = c.cluster.printed.Sum64() // the simulator's fingerprint does not cover message contents
			return &run{Result: result, driver: c.driver, cluster: c.cluster}
		}
	}
	result.Verdict = linearizability.VerdictUnknown
	result.Err = cmp.Or(result.Err, errors.New("the run ended before its history was checked"))
	return &run{Result: result}
}

package shard

import (
	"errors"
	"fmt"
	"strconv"
)

// scheduler describes the environment variables that a job scheduler uses to number its tasks.
type scheduler struct {
	index string
	count string // empty if no variable reliably holds the shard count
	// number converts a task index to a shard number.
	number func(index, count int) int
	// setting is the scheduler option that sets the number of tasks, with %d as a placeholder for
	// the number.
	setting string
}

// schedulers lists the supported job schedulers in the order in which their environment variables
// are checked. A scheduler precedes any other that may be used to launch its jobs, as a CI job may
// submit a Slurm array.
var schedulers = []scheduler{
	// Slurm provides a task count, but we cannot use it, because it is 1 when a single task is
	// resubmitted.
	{index: "SLURM_ARRAY_TASK_ID", number: zeroIsLast, setting: "--array=1-%d"},
	{index: "JOB_COMPLETION_INDEX", number: func(index, _ int) int { return index + 1 }, setting: "completions: %d"},
	{index: "CI_NODE_INDEX", count: "CI_NODE_TOTAL", number: func(index, _ int) int { return index }, setting: "parallel: %d"},
}

// zeroIsLast maps task 0 to the last shard. This supports both zero-based and one-based job arrays,
// which a task cannot tell apart.
func zeroIsLast(index, count int) int {
	if index == 0 {
		return count
	}
	return index
}

// fromScheduler determines the current task's shard from the scheduler's environment variables. The
// count is zero if the user did not specify the number of shards.
func fromScheduler(count int, getenv func(string) string) (Shard, error) {
	for _, s := range schedulers {
		if getenv(s.index) != "" {
			return s.shard(count, getenv)
		}
	}
	return Shard{}, errors.New("auto requires a Slurm job array, a Kubernetes Indexed Job or a GitLab parallel job; " +
		"otherwise, specify the shard number, such as 1/4")
}

func (s scheduler) shard(count int, getenv func(string) string) (Shard, error) {
	if count == 0 && s.count != "" {
		count, _ = strconv.Atoi(getenv(s.count))
	}
	if count < 1 {
		return Shard{}, errors.New("cannot determine the number of shards; specify it, such as auto/8")
	}
	index, err := strconv.Atoi(getenv(s.index))
	found := Shard{Number: s.number(index, count), Count: count}
	if err != nil || !found.Valid() {
		return Shard{}, fmt.Errorf("%s is %q, which is out of range for %d shards; start the job with %s",
			s.index, getenv(s.index), count, fmt.Sprintf(s.setting, count))
	}
	return found, nil
}

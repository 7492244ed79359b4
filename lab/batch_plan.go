package lab

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"quorumlab/internal/system/shard"
	"quorumlab/internal/text/shell"
)

// batchPlan is stored in the header of a results file. It records the seeds that all shards of the
// sweep should run, and which shard wrote the file.
type batchPlan struct {
	First  uint64        `json:"firstSeed"`
	Count  int           `json:"seeds"`
	For    time.Duration `json:"forNanoseconds,omitempty"`
	Shard  int           `json:"shard"`
	Shards int           `json:"shards"`
	// Ended is set in a final header that is appended when the For duration expires. The seeds
	// alone cannot distinguish a time-limited shard that finished from one that was killed.
	Ended bool `json:"ended,omitempty"`
}

func (b Batch) plan() batchPlan {
	return batchPlan{First: b.First, Count: b.Count, For: b.For, Shard: max(b.Shard, 1), Shards: max(b.Shards, 1)}
}

func (p batchPlan) validate() error {
	if p.Count < 1 || p.Count > maxSeeds || !(shard.Shard{Number: p.Shard, Count: p.Shards}).Valid() {
		return errors.New("plan: the seed count or shard number is out of range")
	}
	return nil
}

// sameJob reports whether two plans split the same seeds into the same number of shards. Their time
// limits may differ, because a resumed shard needs only its remaining time.
func (p batchPlan) sameJob(other batchPlan) bool {
	return p.First == other.First && p.Count == other.Count && p.Shards == other.Shards && (p.For > 0) == (other.For > 0)
}

// MissingPart describes a shard that has not run all its seeds, or was stopped before its time
// limit.
type MissingPart struct {
	Shard   string `json:"shard"`   // shard number and total, such as "3/8"
	Seeds   int    `json:"seeds"`   // number of seeds that have no result
	Command string `json:"command"` // command line that runs the missing seeds
	// Timed reports whether the shard has a time limit, in which case it is not expected to run all
	// its seeds.
	Timed bool `json:"timed,omitempty"`
}

// plannedFile is a plan together with the path of the file that contains it.
type plannedFile struct {
	batchPlan
	path string
}

// addPlan records the plan from a file header. Resuming a sweep with a different number of seeds
// appends a second header to the file, which supersedes the first.
func (m *Merged) addPlan(plan batchPlan, path string) {
	if plan == (batchPlan{}) {
		m.Unplanned = true
		return
	}
	m.plans = slices.DeleteFunc(m.plans, func(earlier plannedFile) bool {
		return earlier.path == path && earlier.First == plan.First && earlier.Shard == plan.Shard
	})
	m.plans = append(m.plans, plannedFile{plan, path})
}

// missingParts compares the plans with the results and returns the incomplete shards. The suggested
// command reuses a shard's file only if that file is resumable.
func (m *Merged) missingParts(files shard.Files, resumable map[string]bool) []MissingPart {
	var jobs [][]plannedFile
	for _, plan := range m.plans {
		i := slices.IndexFunc(jobs, func(job []plannedFile) bool { return job[0].sameJob(plan.batchPlan) })
		if i < 0 {
			jobs = append(jobs, []plannedFile{plan})
		} else {
			jobs[i] = append(jobs[i], plan)
		}
	}
	missing := []MissingPart{}
	for _, job := range jobs {
		missing = append(missing, m.missingPartsOf(job, files.ForAnotherJob(), resumable)...)
	}
	return missing
}

func (m *Merged) missingPartsOf(job []plannedFile, files shard.Files, resumable map[string]bool) (missing []MissingPart) {
	part := Batch{First: job[0].First, Count: job[0].Count, Shards: job[0].Shards}
	ended := map[int]bool{}
	for _, plan := range job {
		part.For = max(part.For, plan.For)
		ended[plan.Shard] = ended[plan.Shard] || plan.Ended
		if resumable[plan.path] {
			files.Set(plan.Shard, plan.path)
		}
	}
	for part.Shard = 1; part.Shard <= part.Shards; part.Shard++ {
		count := m.countMissing(part)
		if count == 0 || ended[part.Shard] && count < part.Size() {
			continue
		}
		name := shard.Shard{Number: part.Shard, Count: part.Shards}
		command := m.command(part, name, files.Choose(part.Shard))
		missing = append(missing, MissingPart{Shard: name.String(), Seeds: count, Command: command, Timed: part.For > 0})
	}
	return missing
}

// countMissing returns how many seeds of a shard have no result.
func (m *Merged) countMissing(part Batch) (count int) {
	for seed := range part.seeds {
		if !m.Has(seed) {
			count++
		}
	}
	return count
}

// command returns the command line that runs a shard.
func (m *Merged) command(part Batch, name shard.Shard, path string) string {
	line := shell.Quorumlab("run", m.Scenario, "--protocol", m.Protocol) + m.Flags
	arguments := []string{"--seed", strconv.FormatUint(part.First, 10)}
	if part.For == 0 || part.Count != maxSeeds { // --for without --seeds implies maxSeeds
		arguments = append(arguments, "--seeds", strconv.Itoa(part.Count))
	}
	if part.For > 0 {
		arguments = append(arguments, "--for", part.For.String())
	}
	if name.Count > 1 {
		arguments = append(arguments, "--shard", name.String())
	}
	return line + " " + shell.Line(append(arguments, "--results", path)...)
}

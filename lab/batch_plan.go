package lab

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"quorumlab/internal/system/shard"
	"quorumlab/internal/text/shell"
)

// batchPlan is what a file of results says about the seeds that all its shards should run together.
type batchPlan struct {
	First  uint64        `json:"firstSeed"`
	Count  int           `json:"seeds"`
	For    time.Duration `json:"forNanoseconds,omitempty"`
	Shard  int           `json:"shard"`
	Shards int           `json:"shards"`
	// Ended is in a last head, after the time of For is over. The seeds can't show that the shard wasn't killed.
	Ended bool `json:"ended,omitempty"`
}

func (b Batch) plan() batchPlan {
	return batchPlan{First: b.First, Count: b.Count, For: b.For, Shard: max(b.Shard, 1), Shards: max(b.Shards, 1)}
}

func (p batchPlan) validate() error {
	if p.Count < 1 || p.Count > maxSeeds || !(shard.Shard{Number: p.Shard, Count: p.Shards}).Valid() {
		return errors.New("plan: its seeds or shards are out of range")
	}
	return nil
}

// sameJob reports whether two plans split the same seeds in the same way. Their times may differ, because a
// shard that is continued needs only the rest of its time.
func (p batchPlan) sameJob(other batchPlan) bool {
	return p.First == other.First && p.Count == other.Count && p.Shards == other.Shards && (p.For > 0) == (other.For > 0)
}

// MissingPart is a shard of a sweep that has not run all its seeds, or not for all its time.
type MissingPart struct {
	Shard   string `json:"shard"`   // such as 3/8
	Seeds   int    `json:"seeds"`   // that have no result
	Command string `json:"command"` // runs them
	// Timed means that the shard has a limit of time, so it doesn't need all its seeds.
	Timed bool `json:"timed,omitempty"`
}

// plannedFile is a plan, and the file in which it was found.
type plannedFile struct {
	batchPlan
	path string
}

// addPlan notes the plan in a head. A sweep that is continued with another number of seeds adds a second head
// to its file, and that replaces the first.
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

// missingParts compares the plans with the results. A shard can continue only in a file that is resumable.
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
	if part.For == 0 || part.Count != maxSeeds { // --for alone plans the most seeds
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

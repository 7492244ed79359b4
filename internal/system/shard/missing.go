package shard

import "fmt"

// Missing describes a shard whose results are incomplete.
type Missing struct {
	Shard   string `json:"shard"`           // such as 3/8
	Seeds   int    `json:"seeds,omitempty"` // sweep seeds without a result
	Runs    int    `json:"runs,omitempty"`  // study runs without a result
	Command string `json:"command"`         // command that completes the shard
	Timed   bool   `json:"timed,omitempty"` // the shard ends at a time limit, not a seed count
}

func (m Missing) String() string {
	switch {
	case m.Timed:
		return m.Shard + " did not run for its full duration"
	case m.Seeds > 0:
		return fmt.Sprintf("%s is missing %d of its seeds", m.Shard, m.Seeds)
	case m.Runs > 0:
		return fmt.Sprintf("%s is missing %d of its runs", m.Shard, m.Runs)
	}
	return m.Shard + " has no results"
}

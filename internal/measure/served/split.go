package served

import "quorumlab/plots/data"

// Split partitions the jobs by group, and returns a Run for each group. Every Run keeps the window
// and requests of r. The function groupOf must not return "", because that key is reserved for a
// Run with no jobs.
func (r *Run) Split(groupOf func(Job) string) map[string]*Run {
	empty := *r
	empty.Jobs = nil
	empty.GivenUp = nil
	groups := map[string]*Run{"": &empty}
	runOf := func(j Job) *Run {
		name := groupOf(j)
		if groups[name] == nil {
			group := empty
			groups[name] = &group
		}
		return groups[name]
	}
	for _, j := range r.Jobs {
		group := runOf(j)
		group.Jobs = append(group.Jobs, j)
	}
	for _, j := range r.GivenUp {
		group := runOf(j)
		group.GivenUp = append(group.GivenUp, j)
	}
	if r.Messages == nil {
		for _, j := range r.Requests {
			if j.Outcome == data.Failed { // keep the group even if all its requests were rejected
				runOf(j)
			}
		}
	}
	return groups
}

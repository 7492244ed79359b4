package lab

// changedLeader returns an error if the leader changed fewer than the given number of times. It
// returns nil for leaderless protocols.
func (r *Result) changedLeader(times int) error {
	if r.Protocol.Promises().NoLeader {
		return nil
	}
	return atLeast("leader changes", r.LeaderChanges(), times)
}

package lab

// changedLeader returns an error unless the leader has changed a number of times, or the protocol has none.
func (r *Result) changedLeader(times int) error {
	if r.Protocol.Promises().NoLeader {
		return nil
	}
	return atLeast("leader changes", r.LeaderChanges(), times)
}

package topics

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func (s *subject) join(member, instance string) Joined {
	return do(s, JoinGroup{Membership: Membership{Group: "g", Member: member, Instance: instance}, Profile: profile("range"), ProtocolType: "consumer"})
}

func in(j Joined) Membership {
	return Membership{Group: "g", Member: j.Member, Generation: j.Generation}
}

// stableGroup returns a stable group with a leader and a static follower whose instance ID is "i".
func stableGroup(t *testing.T) (s *subject, leader, follower Joined) {
	s = withTopic()
	leader = s.join("", "")
	follower = s.join("", "i")
	require.True(t, follower.Wait)
	require.Equal(t, RebalanceInProgress, do(s, Heartbeat{in(leader)}))
	leader = s.join(leader.Member, "")
	require.Len(t, leader.Members, 2)
	follower = do(s, AwaitJoin{Membership: in(follower)})
	require.True(t, do(s, SyncGroup{Membership: in(follower)}).Wait)
	do(s, SyncGroup{Membership: in(leader), Assignments: []Assignment{{follower.Member, "half"}}})
	require.Equal(t, "half", do(s, AwaitSync{Membership: in(follower)}).Assignment)
	return s, leader, follower
}

func TestStaticMemberRejoinsWithoutRebalance(t *testing.T) {
	s, leader, old := stableGroup(t)
	again := s.join("", "i")
	assert.Equal(t, old.Generation, again.Generation)
	assert.Equal(t, "half", do(s, SyncGroup{Membership: in(again)}).Assignment)
	assert.Zero(t, do(s, Heartbeat{in(leader)}))
	assert.Equal(t, FencedInstanceID, do(s, Heartbeat{Membership{"g", old.Member, "i", old.Generation}}))
}

func TestSilentMemberLosesItsPartitions(t *testing.T) {
	s, leader, follower := stableGroup(t)
	s.wait(9 * time.Second)
	require.Zero(t, do(s, Heartbeat{in(follower)}))
	s.wait(time.Second)
	assert.Equal(t, RebalanceInProgress, do(s, Heartbeat{in(follower)}))
	assert.Equal(t, follower.Member, s.join(follower.Member, "i").Leader)
	for who, want := range map[Membership]Code{in(leader): UnknownMemberID, in(follower): IllegalGeneration, {Group: "g", Generation: -1}: UnknownMemberID} {
		assert.Equal(t, want, do(s, CommitOffsets{Membership: who, Offsets: []Offset{{Partition: t0}}}).At(0))
	}
}

func TestRebalanceTimeout(t *testing.T) {
	s, leader, follower := stableGroup(t)
	newcomer := s.join("", "")
	for range 12 { // the existing members send heartbeats but do not rejoin
		require.True(t, do(s, AwaitJoin{Membership: in(newcomer)}).Wait)
		do(s, Heartbeat{in(leader)})
		do(s, Heartbeat{in(follower)})
		s.wait(5 * time.Second)
	}
	joined := do(s, AwaitJoin{Membership: in(newcomer)})
	assert.Equal(t, []MemberState{{ID: follower.Member, Instance: "i", Metadata: "for range"}, {ID: newcomer.Member, Metadata: "for range"}}, joined.Members)
}

// This is the scenario from KAFKA-12890.
func TestMemberThatNeverSyncsIsRemoved(t *testing.T) {
	s, leader, follower := stableGroup(t)
	s.join(leader.Member, "")
	follower = s.join(follower.Member, "i")
	leader = do(s, AwaitJoin{Membership: in(leader)})
	for passed := 0; passed < 60; passed += 5 {
		if passed == 30 { // the leader's sync must not extend the follower's deadline
			do(s, SyncGroup{Membership: in(leader)})
		}
		require.Zero(t, do(s, Heartbeat{in(leader)}))
		require.Zero(t, do(s, Heartbeat{in(follower)}))
		s.wait(5 * time.Second)
	}
	assert.Equal(t, RebalanceInProgress, do(s, Heartbeat{in(leader)}))
	assert.Equal(t, UnknownMemberID, do(s, Heartbeat{in(follower)}))
}

func TestOutageDoesNotExpireSessions(t *testing.T) {
	s, leader, _ := stableGroup(t)
	s.Excuse(time.Hour)
	s.wait(time.Hour)
	assert.Zero(t, do(s, Heartbeat{in(leader)}))
}

// If the leader does not send its assignment in time, Kafka removes the group's members, but
// keeps the IDs that it has issued to pending members.
func TestPendingMemberIDSurvivesRebalanceTimeout(t *testing.T) {
	s := withTopic()
	longSession := profile("range")
	longSession.SessionTimeout = 5 * time.Minute
	join := JoinGroup{Membership: Membership{Group: "g"}, Profile: longSession, ProtocolType: "consumer"}
	require.Zero(t, do(s, join).Code)
	join.RequireID = true
	join.Member = do(s, join).Member
	s.wait(longSession.RebalanceTimeout)
	assert.Len(t, do(s, join).Members, 1)
}

// The leader sets a timer for the time that Due returns. If Due returned the current time, the
// timer would fire in a busy loop.
func TestNothingIsDueAfterLastMemberLeaves(t *testing.T) {
	s := withTopic()
	only := s.join("", "")
	s.wait(time.Second)
	require.Zero(t, do(s, LeaveGroup{in(only)}))
	assert.Greater(t, s.Due(), s.now)
}

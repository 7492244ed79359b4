package broker

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/upgrade"
	"quorumlab/node"
	"quorumlab/rsm"
)

const fakeAdministrator node.ID = 1000

// offerClaim proposes a claim to a server, as Claim does, and returns the server's response.
func (c *fakeCluster) offerClaim(to node.ID, proposed claim) identity {
	m := c.servers[to].member
	introduction := administratorGreeting(c.config.Cluster, c.config.Protocol)
	introduction.Join = proposed
	require.True(c.t, m.Admits(fakeAdministrator, introduction.String(), identify{}))
	m.Receive(fakeAdministrator, identify{})
	return c.inFlight[len(c.inFlight)-1].message.(identity)
}

// offerChange sends a membership change to a server, and returns the reason if the server rejects
// it immediately.
func (c *fakeCluster) offerChange(to node.ID, servers ...node.ID) (reason string) {
	c.servers[to].member.Receive(fakeAdministrator, rsm.ChangeMembership{ID: uint64(highestID(servers)), Servers: servers})
	c.servers[to].sync()
	for _, e := range c.inFlight {
		if reply, ok := e.message.(rsm.AdminReply); ok && reply.Status == rsm.Refused {
			reason = reply.Reason
		}
	}
	return reason
}

// startNewServer claims an ID on the listed members, and starts a server that is not yet a member.
func (c *fakeCluster) startNewServer(id node.ID, initial []node.ID, listed ...node.ID) {
	for _, member := range listed {
		c.offerClaim(member, claim{id, "token"})
	}
	c.config.Members = initial
	c.config.Peers[id] = ""
	c.startEmpty(id)
	c.run(2*alarmInterval, append(slices.Clone(listed), id)...)
}

// fakeFolder makes a server behave as it does in quorumlab serve.
type fakeFolder struct{}

func (fakeFolder) Dir() string                        { return "data" }
func (fakeFolder) Format() upgrade.Level              { return upgrade.Current }
func (fakeFolder) ClusterID() string                  { return "" }
func (fakeFolder) Record(upgrade.Level, string) error { return nil }

func TestServerStoresOnlyFirstClaimForID(t *testing.T) {
	c := newFakeCluster(t, "raft", 3)
	first := claim{5, "first"}
	require.Equal(t, first, c.offerClaim(2, first).Testimony.Join)
	c.crash(2)
	c.run(2*alarmInterval, 1, 2, 3)
	for _, later := range []claim{{5, "second"}, {4, "lower"}, first} {
		response := c.offerClaim(2, later).Testimony
		require.True(t, response.AcceptsClaims)
		require.Equal(t, first, response.Join)
	}
	higher := claim{6, "higher"}
	require.Equal(t, higher, c.offerClaim(2, higher).Testimony.Join)
}

// A server that has just lost its directory does not know that it has forgotten a claim.
func TestServerAcceptsNoClaimBeforeWitnessesRespond(t *testing.T) {
	c := newFakeCluster(t, "raft", 3)
	c.startEmpty(2)
	response := c.offerClaim(2, claim{4, "token"}).Testimony
	require.False(t, response.AcceptsClaims)
	require.Zero(t, response.Join)
}

func TestClaimChecksEveryResponse(t *testing.T) {
	own := claim{5, "own"}
	for name, test := range map[string]struct {
		second   testimony // the response of server 2, after server 1 has accepted
		succeeds bool
		err      string
	}{
		"accepted":          {second: testimony{Members: []node.ID{1, 2, 3}, Join: own, AcceptsClaims: true}, succeeds: true},
		"not stored yet":    {second: testimony{Members: []node.ID{1, 2, 3}, AcceptsClaims: true}},
		"older release":     {second: testimony{Members: []node.ID{1, 2, 3}}},
		"lost its data":     {second: testimony{Join: own, Lost: true}},
		"another token":     {second: testimony{Members: []node.ID{1, 2, 3}, Join: claim{5, "other"}}, err: "such as --id 6"},
		"higher claim":      {second: testimony{Members: []node.ID{1, 2, 3}, Join: claim{7, "other"}}, err: "such as --id 8"},
		"unclaimed member":  {second: testimony{Members: []node.ID{1, 2, 5}, AcceptsClaims: true}, err: "such as --id 6"},
		"already a member":  {second: testimony{Members: []node.ID{1, 2, 5}, Join: own}, succeeds: true},
		"removed server":    {second: testimony{Members: []node.ID{2, 3, 4}, AcceptsClaims: true}, err: "server 1 is no longer a member"},
		"larger membership": {second: testimony{Members: []node.ID{1, 2, 3, 4}, AcceptsClaims: true}, err: "would remove servers [3 4]"},
		"joint membership":  {second: testimony{Members: []node.ID{1, 2, 3, 1, 2, 4}, AcceptsClaims: true}, err: "repeat the command"},
	} {
		t.Run(name, func(t *testing.T) {
			listed := func() map[node.ID]string { return map[node.ID]string{1: "a", 2: "b"} }
			round := claimRound{own: own, proposed: own, servers: listed(), pending: listed()}
			done, err := round.check(1, identity{Highest: 3, Testimony: &testimony{Members: []node.ID{1, 2, 3}, Join: own, AcceptsClaims: true}})
			require.NoError(t, err)
			require.False(t, done)
			done, err = round.check(2, identity{Highest: highestID(test.second.Members), Testimony: &test.second})
			require.Equal(t, test.succeeds, done)
			if test.err != "" {
				require.ErrorContains(t, err, test.err)
			} else {
				require.NoError(t, err)
			}
		})
	}
}

// If the first round accepted a server of an older release, the second round would store the claim on
// the other servers and then fail, which would end automatic repairs although no server has joined.
func TestFirstRoundOfClaimWaitsForOlderRelease(t *testing.T) {
	round := claimRound{own: claim{4, "own"}, servers: map[node.ID]string{1: "a"}, pending: map[node.ID]string{1: "a"}}
	done, err := round.check(1, identity{Highest: 1, Testimony: &testimony{Members: []node.ID{1}}})
	require.NoError(t, err)
	require.False(t, done)
	require.ErrorContains(t, round.timeoutError(), "servers [1] are down, are not ready or run an older release")
}

func TestChangeNeedsClaimAndCurrentMembers(t *testing.T) {
	for _, protocol := range Protocols() {
		t.Run(protocol, func(t *testing.T) {
			c := newFakeCluster(t, protocol, 3)
			c.servers[1].member.config.Folder = fakeFolder{}
			require.Contains(t, c.offerChange(1, 1, 2, 4), "server 4 has not claimed its ID")
			c.startNewServer(4, []node.ID{1, 2, 3}, 1, 2)
			require.Empty(t, c.offerChange(1, 1, 2, 4))
			c.run(2*time.Second, 1, 2, 4)
			require.Equal(t, []node.ID{1, 2, 4}, c.servers[1].member.members())
			c.offerClaim(1, claim{5, "token"})
			require.Contains(t, c.offerChange(1, 1, 2, 3, 5), "removed or skipped server 3")
		})
	}
}

// Server 4 may have received a vote from the wiped server, although only the leader lists it. Every
// member, whether or not it stored the claim, must learn of the join and exit.
func TestNoRepairAfterJoinHasStarted(t *testing.T) {
	stages := map[string]func(c *fakeCluster){
		"claimed": func(*fakeCluster) {},
		"known to the leader": func(c *fakeCluster) {
			c.offerChange(1, 1, 2, 4)
			c.deliver(1, 4)
			c.run(100*time.Millisecond, 1, 4)
		},
		"complete": func(c *fakeCluster) {
			c.offerChange(1, 1, 2, 4)
			c.run(time.Second, 1, 2, 4)
		},
	}
	for name, stage := range stages {
		for _, protocol := range Protocols() {
			for wiped := node.ID(1); wiped <= 3; wiped++ {
				t.Run(fmt.Sprintf("%s/%s/server %d", name, protocol, wiped), func(t *testing.T) {
					c := newFakeCluster(t, protocol, 3)
					c.startNewServer(4, []node.ID{1, 2, 3}, 1, 2)
					stage(c)
					c.allowsExits = true
					delete(c.config.Peers, 4)
					c.startEmpty(wiped)
					c.deliver(1, 2, 3)
					for id, s := range c.servers {
						if id == wiped {
							require.ErrorContains(t, s.exit, replaceAdvice)
						} else {
							require.NoError(t, s.exit)
						}
					}
				})
			}
		}
	}
}

// The join has no claim, as under release 0.15, and server 3 misses it.
func TestClaimIsInferredFromMembership(t *testing.T) {
	for _, protocol := range Protocols() {
		t.Run(protocol, func(t *testing.T) {
			c := newFakeCluster(t, protocol, 3)
			c.startNewServer(4, []node.ID{1, 2, 3})
			c.run(2*alarmInterval, 1, 2, 4)
			c.servers[1].member.protocol.Receive(fakeAdministrator, rsm.ChangeMembership{ID: 4, Servers: []node.ID{1, 2, 3, 4}})
			for id := node.ID(1); id <= 3; id++ {
				c.servers[id].member.config.Members = c.config.Members
			}
			c.run(3*time.Second, 1, 2, 4)
			require.Equal(t, claim{ID: 4}, c.servers[2].member.credentials.Join)
			c.greetFrom(2, c.servers[2].member.greetingText, 3)
			require.Equal(t, []node.ID{1, 2, 3}, c.servers[3].member.members())
			require.Equal(t, claim{ID: 4}, c.servers[3].member.credentials.Join)
		})
	}
}

func TestAdviceOmitsRepairAfterJoin(t *testing.T) {
	c := newFakeCluster(t, "raft", 3)
	m, cause := c.servers[1].member, errors.New("unusable")
	assert.ErrorContains(t, m.adviseOnStart(cause), "move the directory aside")
	c.offerClaim(1, claim{4, "token"})
	assert.NotContains(t, m.adviseOnStart(cause).Error(), "aside")
	assert.ErrorContains(t, m.adviseOnStart(cause), replaceAdvice)
}

func TestUnfinishedJoinReportsUpgrade(t *testing.T) {
	c := newFakeCluster(t, "raft", 3)
	c.startNewServer(4, []node.ID{1, 2, 3}, 1, 2, 3)
	upgraded := c.servers[1].member.greeting
	c.greetFrom(1, upgraded.String(), 2, 4) // the servers adopt the cluster ID
	upgraded.Level++
	c.greetFrom(1, upgraded.String(), 2, 4)
	problem, servers := c.servers[4].member.findStall()
	require.Contains(t, problem, "join again with an empty --dir and a higher --id")
	require.Equal(t, []node.ID{1}, servers)
	require.Empty(t, c.servers[2].member.upgradedDuringJoin(), "a member must keep its directory")
}

// replaceThirdServer replaces server 3 of a new cluster with server 4, while server 3 is paused.
func replaceThirdServer(t *testing.T, protocol string) *fakeCluster {
	c := newFakeCluster(t, protocol, 3)
	c.startNewServer(4, []node.ID{1, 2, 3}, 1, 2)
	require.Empty(t, c.offerChange(1, 1, 2, 4))
	c.run(2*time.Second, 1, 2, 4)
	return c
}

// If server 3 reported the membership in its log, a join that still lists it would advise the
// operator to omit server 4.
func TestRemovedServerReportsItsSuccessors(t *testing.T) {
	for _, protocol := range Protocols() {
		t.Run(protocol, func(t *testing.T) {
			c := replaceThirdServer(t, protocol)
			c.servers[1].member.notifyIfRemoved(3)
			c.deliver(1, 3)
			require.Equal(t, []node.ID{1, 2, 3}, c.servers[3].member.members())
			response := c.offerClaim(3, claim{})
			require.EqualValues(t, 4, response.Highest)
			listed := map[node.ID]string{1: "a", 2: "b", 3: "c", 4: "d"}
			round := claimRound{own: claim{5, "own"}, servers: listed}
			_, err := round.check(3, response)
			require.ErrorContains(t, err, "server 3 is no longer a member")
		})
	}
}

// Replacing a dead member lets an upgrade complete, so that member is incompatible if it returns.
func TestRemovedServerReportsRemovalAfterUpgrade(t *testing.T) {
	c := replaceThirdServer(t, "raft")
	c.allowsExits = true
	c.crash(3)
	upgraded := c.servers[1].member.greeting
	upgraded.Level++
	for _, id := range []node.ID{1, 2, 4} {
		c.greetFrom(id, upgraded.String(), 3)
	}
	c.run(mismatchGracePeriod+2*upgradeInterval, 3)
	require.ErrorContains(t, c.servers[3].exit, "leave it stopped, and point its clients at servers [1 2 4]")
}

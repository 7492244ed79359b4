package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
)

// TestPartition checks that a partition cuts only the specified links, in a world of three
// servers and one client.
func TestPartition(t *testing.T) {
	span := Between(10*ms, 20*ms)
	everything := reach(t, 3, 1, 15*ms)
	require.Len(t, everything, 12)
	tests := []struct {
		name string
		of   Partition
		cut  []string
	}{
		{"one from the other servers", Partition{Side: "S1"}, []string{"S1→S2", "S1→S3", "S2→S1", "S3→S1"}},
		{"two from the other server", Partition{Side: "S1+S3"}, []string{"S1→S2", "S2→S1", "S2→S3", "S3→S2"}},
		{"a link", Partition{Side: "S1", Other: "S2"}, []string{"S1→S2", "S2→S1"}},
		{"outward", Partition{Side: "S1", Direction: Outward}, []string{"S1→S2", "S1→S3"}},
		{"inward", Partition{Side: "S1", Direction: Inward}, []string{"S2→S1", "S3→S1"}},
		{"a link, one way", Partition{Side: "S1", Other: "S2", Direction: Outward}, []string{"S1→S2"}},
		{"clients", Partition{Side: Clients}, []string{"C1→S1", "C1→S2", "C1→S3", "S1→C1", "S2→C1", "S3→C1"}},
		{"a client's link", Partition{Side: "S2", Other: "C1"}, []string{"C1→S2", "S2→C1"}},
		{"a client's link, one way", Partition{Side: "S2", Other: "C1", Direction: Inward}, []string{"C1→S2"}},
		{"a server from all other machines", Partition{Side: "S2", Other: "all+clients"},
			[]string{"C1→S2", "S1→S2", "S2→C1", "S2→S1", "S2→S3", "S3→S2"}},
		{"all servers on one side", Partition{Side: All}, nil},
		{"sides that overlap", Partition{Side: "S1+S2", Other: "S2+S3"}, []string{"S1→S3", "S2→S3", "S3→S1", "S3→S2"}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			test.of.Span = span
			var left []string
			for _, link := range everything {
				if !slices.Contains(test.cut, link) {
					left = append(left, link)
				}
			}
			require.Equal(t, left, reach(t, 3, 1, 15*ms, test.of))
			require.Equal(t, everything, reach(t, 3, 1, 5*ms, test.of), "all links must work before the fault")
			require.Equal(t, everything, reach(t, 3, 1, 25*ms, test.of), "all links must work after the fault")
		})
	}
}

// TestPartitionDropsInFlightMessages checks that a message is lost if its link is cut either
// when it is sent or when it would arrive. The link is cut from 10 ms to 20 ms, and the latency
// is 4 ms.
func TestPartitionDropsInFlightMessages(t *testing.T) {
	tests := []struct {
		sent    time.Duration
		dropped time.Duration // zero if the message is delivered
	}{
		{5 * ms, 0}, {7 * ms, 11 * ms}, {9 * ms, 13 * ms}, {11 * ms, 11 * ms}, {19 * ms, 19 * ms}, {21 * ms, 0},
	}
	for _, test := range tests {
		w := New(Config{Seed: 1, Network: Network{Latency: Constant(4 * ms)}})
		w.AddServer(idle)
		w.AddServer(idle)
		w.Inject(Schedule{Partition{Span: Between(10*ms, 20*ms), Side: "S1", Direction: Outward}})
		trace := observed(w)
		callAt(w, test.sent, 1, func(env node.Env) { env.Send(2, "caught?") })
		require.NoError(t, w.Run(time.Second))
		if test.dropped == 0 {
			require.Equal(t, []time.Duration{test.sent + 4*ms}, trace.times(Delivered))
			require.Empty(t, trace.of(Dropped))
			continue
		}
		require.Equal(t, []time.Duration{test.dropped}, trace.times(Dropped))
		require.Equal(t, Cut, trace.of(Dropped)[0].Reason)
	}
}

// TestPartitionDoesNotAffectLaterMessages checks that a message on a cut link still consumes a
// sequence number, so that the random choices for later messages stay the same.
func TestPartitionDoesNotAffectLaterMessages(t *testing.T) {
	network := Network{Latency: Exponential(2 * ms), Loss: 0.2, Duplication: 0.2}
	originals, duplicates := flow(t, network, 500).delays()
	cut, cutDuplicates := flow(t, network, 500, Partition{Span: Between(time.Second, 2*time.Second), Side: "S1"}).delays()
	require.Less(t, len(cut), len(originals))
	require.Greater(t, len(cut), len(originals)-110)
	requireSubset(t, cut, originals)
	requireSubset(t, cutDuplicates, duplicates)
}

func TestPartitionString(t *testing.T) {
	span := Between(time.Second, 2*time.Second)
	tests := map[string]Partition{
		"S1 partitioned from the other servers, 1s to 2s":                                {Span: span, Side: "S1"},
		"minority partitioned from clients, from 1s on":                                  {Span: Between(time.Second, 0), Side: Minority, Other: Clients},
		"one-way partition blocking messages from leader to the other servers, 0s to 2s": {Span: Between(0, 2*time.Second), Side: Leader, Direction: Outward},
		"one-way partition blocking messages from S3 to S2, 1s to 2s":                    {Span: span, Side: "S2", Other: "S3", Direction: Inward},
	}
	for want, p := range tests {
		require.Equal(t, want, p.String())
	}
	require.Equal(t, "S1 isolated", Partition{Side: "S1"}.Label())
	require.Equal(t, "minority isolated", Partition{Side: Minority, Other: "all+clients"}.Label())
	require.Equal(t, "minority partitioned from clients", Partition{Side: Minority, Other: Clients}.Label())
	require.Equal(t, "S1 partitioned from S2", Partition{Side: "S1", Other: "S2"}.Label())
	require.Equal(t, "S1 cannot receive", Partition{Side: "S1", Direction: Inward}.Label())
	require.Equal(t, "S1 cannot send to S2", Partition{Side: "S1", Other: "S2", Direction: Outward}.Label())
}

// TestFlapping checks that S1 is partitioned during the first half of each 4 ms period.
func TestFlapping(t *testing.T) {
	flapping := Flapping{Partition{Span: Between(10*ms, 21*ms), Side: "S1", Direction: Outward}, Duration(4 * ms)}
	for at := range 30 {
		m := links(worldAt(t, flapping, time.Duration(at)*ms+500*us))
		cut := at >= 10 && at < 21 && (at-10)%4 < 2
		require.Equal(t, cut, !m[0][1], "at %d ms", at)
		require.True(t, m[1][0] && m[1][2], "the other links must work")
	}
}

// worldAt returns a world of three servers that has run with fault f until the given time.
func worldAt(t *testing.T, f Fault, at time.Duration) *World {
	w := targetWorld(t, 3, 0)
	w.Inject(Schedule{f})
	require.NoError(t, w.Run(at))
	return w
}

// TestFlappingLeavesNoEventsAfterItEnds checks that no events are pending once the fault has ended.
func TestFlappingLeavesNoEventsAfterItEnds(t *testing.T) {
	w := worldAt(t, Flapping{Partition{Span: Between(10*ms, 20*ms), Side: "S1"}, Duration(2 * ms)}, 25*ms)
	require.Zero(t, w.Pending())
}

// TestFlappingChoosesSideOnce checks that a random side is chosen only when the fault begins,
// not in every period.
func TestFlappingChoosesSideOnce(t *testing.T) {
	w := targetWorld(t, 5, 0)
	w.Inject(Schedule{Flapping{Partition{Span: Between(10*ms, 0), Side: AnyOne}, Duration(2 * ms)}})
	sides := map[string]bool{}
	for at := range 20 {
		require.NoError(t, w.Run(time.Duration(10+2*at)*ms+500*us))
		sides[fmt.Sprint(servers(w))] = true
	}
	require.Len(t, sides, 1)
}

// TestConstrainedElection checks both phases of the fault, with S3 as the leader. First, one
// follower is partitioned from the leader. Then the leader is isolated, and the other servers can
// reach only that follower.
func TestConstrainedElection(t *testing.T) {
	for n := 1; n <= 9; n++ {
		leader := min(3, n)
		for seed := range uint64(5) {
			w := worldUnderFault(t, n, node.ID(leader), seed, ConstrainedElection{Span: Between(10*ms, 30*ms), Lag: Duration(10 * ms)})
			behind := slices.Index(links(w)[leader-1][:n], false) // -1 if there is no other server
			lagging := func(i, j int) bool { return i+j == leader-1+behind && (i == behind || j == behind) }
			require.Equal(t, reachability(n, lagging), servers(w))
			require.Equal(t, n > 1, behind >= 0)
			require.NoError(t, w.Run(25*ms))
			require.Equal(t, reachability(n, func(i, j int) bool {
				return i == leader-1 || j == leader-1 || i != behind && j != behind
			}), servers(w))
			require.NoError(t, w.Run(35*ms))
			require.Equal(t, reachability(n, func(int, int) bool { return false }), servers(w))
		}
	}
}

// TestConstrainedElectionIsolatesClientsWithLeader checks that if Clients is set, the leader's clients
// are partitioned along with the leader.
func TestConstrainedElectionIsolatesClientsWithLeader(t *testing.T) {
	for _, clients := range []bool{false, true} {
		w := worldUnderFault(t, 3, 1, 1, ConstrainedElection{Span: Between(10*ms, 0), Lag: Duration(ms), Clients: clients})
		require.Equal(t, !clients, links(w)[1][3], "C1 must be on the same side as S1")
		require.True(t, links(w)[0][3])
	}
}

// shapeGroups lists the groups of mutually connected servers for each partition shape, in
// clusters of 1 to 9 servers. Each digit is a server's position in the shape.
var shapeGroups = map[ShapeName][9]string{
	Halves:        {"1", "1 2", "1 23", "12 34", "12 345", "123 456", "123 4567", "1234 5678", "1234 56789"},
	RandomHalves:  {"1", "1 2", "1 23", "12 34", "12 345", "123 456", "123 4567", "1234 5678", "1234 56789"},
	IsolateOne:    {"1", "1 2", "1 23", "1 234", "1 2345", "1 23456", "1 234567", "1 2345678", "1 23456789"},
	IsolateLeader: {"1", "1 2", "1 23", "1 234", "1 2345", "1 23456", "1 234567", "1 2345678", "1 23456789"},
	MinorityThird: {"1", "12", "1 23", "1 234", "1 2345", "12 3456", "12 34567", "12 345678", "123 456789"},
	Bridge:        {"1", "12", "12 13", "12 134", "123 145", "123 1456", "1234 1567", "1234 15678", "12345 16789"},
	MajoritiesRing: {"1", "12", "123", "12 23 34 41", "12 23 34 45 51", "123 234 345 456 561 612",
		"123 234 345 456 567 671 712", "123 234 345 456 567 678 781 812", "123 234 345 456 567 678 789 891 912"},
	QuorumLoss: {"1", "12", "12 23", "12 23 24", "12 23 24 25", "12 23 24 25 26", "12 23 24 25 26 27",
		"12 23 24 25 26 27 28", "12 23 24 25 26 27 28 29"},
	Chained: {"1", "1 2", "13 23", "134 234", "1345 2345", "13456 23456", "134567 234567", "1345678 2345678", "13456789 23456789"},
}

// matrix is a connectivity matrix, in which element i, j reports whether i can send to j.
type matrix [][]bool

// groups converts an entry of shapeGroups to a matrix.
func groups(n int, text string) matrix {
	m := newMatrix(n)
	for group := range strings.FieldsSeq(text) {
		for _, a := range group {
			for _, b := range group {
				m[a-'1'][b-'1'] = true
			}
		}
	}
	return m
}

func newMatrix(n int) matrix {
	m := make(matrix, n)
	for i := range m {
		m[i] = make([]bool, n)
		m[i][i] = true
	}
	return m
}

// reachability returns the matrix for n machines whose links are cut as specified by cut.
func reachability(n int, cut cuts) matrix {
	m := newMatrix(n)
	for i := range n {
		for j := range n {
			m[i][j] = i == j || !cut(i, j)
		}
	}
	return m
}

// links returns the connectivity matrix of all machines in a world.
func links(w *World) matrix {
	m := newMatrix(len(w.machines))
	for i, from := range w.machines {
		for j, to := range w.machines {
			m[i][j] = i == j || !w.link(from, to).cut
		}
	}
	return m
}

// servers is like links, but excludes the clients.
func servers(w *World) matrix {
	m := links(w)[:len(w.servers)]
	for i := range m {
		m[i] = m[i][:len(w.servers)]
	}
	return m
}

// degrees returns each server's out-degree and in-degree. The result is sorted, so that it
// doesn't depend on which server has which position in the shape.
func (m matrix) degrees() []string {
	var found []string
	for i := range m {
		out, in := 0, 0
		for j := range m {
			if m[i][j] {
				out++
			}
			if m[j][i] {
				in++
			}
		}
		found = append(found, fmt.Sprint(out, in))
	}
	slices.Sort(found)
	return found
}

// worldUnderFault returns a world of n servers and two clients in which fault f has begun. The
// given server is the leader, or there is no leader if it is zero.
func worldUnderFault(t *testing.T, n int, leader node.ID, seed uint64, f Fault) *World {
	t.Helper()
	w := targetWorld(t, n, leader)
	w.config.Seed = seed
	w.Inject(Schedule{f})
	require.NoError(t, w.Run(15*ms))
	return w
}

// TestShapeConnectivity checks exactly which positions in each shape are connected, for 1 to 9
// servers.
func TestShapeConnectivity(t *testing.T) {
	for name, want := range shapeGroups {
		for i, groupsOfN := range want {
			n, s := i+1, stream(1)
			shape, known := name.shape()
			require.True(t, known)
			require.Equal(t, groups(n, groupsOfN), reachability(n, shape.cuts(n, &s)), "%s of %d", name, n)
		}
	}
	require.Len(t, shapes, len(shapeGroups)+2, "every shape must be listed, except the random one-way and partial-pairs")
}

// TestShapesInRunningWorld injects each shape as a fault and checks the resulting connectivity,
// with different leaders and seeds.
func TestShapesInRunningWorld(t *testing.T) {
	for _, shape := range shapes {
		t.Run(string(shape.name), func(t *testing.T) {
			for n := 1; n <= 9; n++ {
				for seed := range uint64(4) {
					leader := node.ID(seed) % node.ID(n+1)
					w := worldUnderFault(t, n, leader, seed, Shape{Span: Between(10*ms, 20*ms), Name: shape.name})
					all := links(w)
					servers := newMatrix(n)
					for i := range n {
						copy(servers[i], all[i][:n])
						require.True(t, all[i][n] && all[n+1][i], "clients must stay connected to every server")
					}
					if want, fixed := shapeGroups[shape.name]; fixed {
						require.Equal(t, groups(n, want[n-1]).degrees(), servers.degrees(), "n=%d", n)
					}
					require.NoError(t, w.Run(25*ms))
					require.NotContains(t, fmt.Sprint(links(w)), "false", "all links must work after the fault")
				}
			}
		})
	}
}

// TestMajoritiesRing checks that with four or more servers, each server reaches a majority, and
// no two servers reach the same majority.
func TestMajoritiesRing(t *testing.T) {
	for n := 4; n <= 9; n++ {
		m := reachability(n, ringed(n, nil))
		views := map[string]bool{}
		for _, view := range m {
			count := 0
			for _, sees := range view {
				if sees {
					count++
				}
			}
			require.Greater(t, 2*count, n)
			require.Less(t, count, n)
			views[fmt.Sprint(view)] = true
		}
		require.Len(t, views, n)
	}
}

// TestOneWay checks that messages between the halves are lost in one direction only.
func TestOneWay(t *testing.T) {
	for n := 1; n <= 9; n++ {
		outcomes := map[string]int{}
		for seed := range uint64(100) {
			s := stream(seed)
			m := reachability(n, oneWay(n, &s))
			outcomes[fmt.Sprint(m)]++
			outward := m[n-1][0] // if the last server reaches the first, the first half is the side that can't send
			for i := range n {
				for j := range n {
					fromFirst, toFirst := i < n/2, j < n/2
					want := fromFirst == toFirst || fromFirst != outward
					require.Equal(t, want, m[i][j], "n=%d %d to %d", n, i, j)
				}
			}
		}
		if n > 1 {
			require.Len(t, outcomes, 2)
		}
	}
}

// TestPartialPairs checks that half of all server pairs are disconnected, and that every pair is
// chosen for some seed.
func TestPartialPairs(t *testing.T) {
	for n := 1; n <= 9; n++ {
		all, everCut := n*(n-1)/2, map[[2]int]bool{}
		for seed := range uint64(100) {
			s := stream(seed)
			m, count := reachability(n, pairs(n, &s)), 0
			for i := range n {
				for j := range i {
					require.Equal(t, m[i][j], m[j][i])
					if !m[i][j] {
						count++
						everCut[[2]int{i, j}] = true
					}
				}
			}
			require.Equal(t, (all+1)/2, count)
		}
		require.Len(t, everCut, all)
	}
}

// TestShapePutsLeaderInDesignatedPosition checks that the leader takes its designated position in the shape, and
// that the other positions are assigned at random.
func TestShapePutsLeaderInDesignatedPosition(t *testing.T) {
	const n, leader = 5, 3
	tests := map[ShapeName]func(m matrix) (other int){
		IsolateLeader: func(m matrix) int {
			require.Equal(t, groups(n, "1245 3"), m)
			return 0
		},
		QuorumLoss: func(m matrix) int {
			hub := slices.IndexFunc(m, func(view []bool) bool { return !slices.Contains(view, false) })
			require.Equal(t, reachability(n, func(i, j int) bool { return i != hub && j != hub }), m)
			return hub + 1
		},
		Chained: func(m matrix) int {
			end := slices.Index(m[leader-1], false)
			require.Equal(t, reachability(n, func(i, j int) bool { return min(i, j) == min(end, leader-1) && max(i, j) == max(end, leader-1) }), m)
			return end + 1
		},
	}
	for name, check := range tests {
		others := map[int]bool{}
		for seed := range uint64(40) {
			m := servers(worldUnderFault(t, n, leader, seed, Shape{Span: Between(10*ms, 20*ms), Name: name}))
			others[check(m)] = true
		}
		require.NotContains(t, others, leader)
		if name != IsolateLeader {
			require.Len(t, others, n-1)
		}
	}
}

// TestSidesOfPartitionShapeDependOnSeed checks that the same seed produces the same sides, and that the
// sides of a random shape vary between seeds.
func TestSidesOfPartitionShapeDependOnSeed(t *testing.T) {
	testflags.OnlySlow(t)
	drawn := func(name ShapeName, seed uint64) string {
		return fmt.Sprint(links(worldUnderFault(t, 5, 2, seed, Shape{Span: Between(10*ms, 20*ms), Name: name})))
	}
	for _, shape := range shapes {
		outcomes := map[string]bool{}
		for seed := range uint64(30) {
			require.Equal(t, drawn(shape.name, seed), drawn(shape.name, seed))
			outcomes[drawn(shape.name, seed)] = true
		}
		fixed := shape.name == Halves || shape.name == IsolateLeader
		require.Equal(t, fixed, len(outcomes) == 1, shape.name)
	}
}

// TestPartitionShapeDropsMessagesOnCutLinks checks that messages are dropped on exactly the links that a shape
// cuts. If Clients is set, each client must be on the same side as its server.
func TestPartitionShapeDropsMessagesOnCutLinks(t *testing.T) {
	span := Between(10*ms, 20*ms)
	everything := reach(t, 3, 4, 15*ms)
	halves := func(clients bool) []string {
		return reach(t, 3, 4, 15*ms, Shape{Span: span, Name: Halves, Clients: clients})
	}
	// missing returns the elements of the slice everything that are absent from links.
	missing := func(links []string) (cut []string) {
		for _, link := range everything {
			if !slices.Contains(links, link) {
				cut = append(cut, link)
			}
		}
		return cut
	}
	require.Equal(t, []string{"S1→S2", "S1→S3", "S2→S1", "S3→S1"}, missing(halves(false)))
	// C1 and C4 are assigned to S1, C2 to S2, and C3 to S3.
	var want []string
	for _, a := range []string{"S1", "C1", "C4"} {
		for _, b := range []string{"S2", "S3", "C2", "C3"} {
			want = append(want, a+"→"+b, b+"→"+a)
		}
	}
	require.ElementsMatch(t, want, missing(halves(true)))
	for _, at := range []time.Duration{5 * ms, 25 * ms} {
		require.Equal(t, everything, reach(t, 3, 4, at, Shape{Span: span, Name: Halves, Clients: true}))
	}
}

// TestShapeIgnoresMachinesAddedLater checks that a machine added during the fault belongs to
// neither side, and can reach every machine.
func TestShapeIgnoresMachinesAddedLater(t *testing.T) {
	w := worldUnderFault(t, 3, 0, 1, Shape{Span: Between(10*ms, 0), Name: Halves, Clients: true})
	w.AddServer(idle)
	late := w.machine(4)
	for _, m := range w.machines {
		require.False(t, w.link(m, late).cut)
		require.False(t, w.link(late, m).cut)
	}
}

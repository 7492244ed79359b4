package play

import (
	"fmt"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/simulation/runrecord"
	"quorumlab/internal/testing/testflags"
	"quorumlab/sim"
)

// solution is one way to solve a challenge. In its link, {40} stands for 40 ms after a variable start time.
type solution struct {
	challenge, name string
	link            string
	from, to, by    int // the times to try, in milliseconds
}

const (
	inRaft   = "sandbox/raft/1?v=8&at=19s&faults="
	inPaxos  = "sandbox/paxos/1?v=8&at=19s&faults="
	inBackup = "sandbox-reads/backup/1?v=8&at=19s&faults="
	inReads  = "sandbox-reads/raft/1?v=8&at=19s&faults="
	inQueue  = "queue-sandbox/raft/1?v=8&at=50s&faults="
	inAMQP   = "queue-playground/raft/1?v=8&at=50s&faults="
	inMQTT   = "mqtt-playground/mqtt/1?v=8&at=50s&faults="
	inLog    = "log-playground/insync/1?v=8&at=50s&faults="

	bothProposers = "step/synod/-1/cluster+n=5+proposers=2;"
	onlyS3HasA    = "deliver+from=1+to=3;deliver+from=1+to=4;deliver+from=3+to=1;deliver+from=4+to=1;deliver+from=1+to=3;"

	withSnapshots = "step/raft/-1/cluster+n=3+snapshot=4;timeout+server=1;deliver;"
	duringChange  = "step/raft/-1/cluster+n=3+machines=5;timeout+server=1;deliver;change+server=1+servers=(1,4,5);"
	oldOnesCrash  = "stop+server=1;stop+server=2;stop+server=3;"
)

// Each range of start times covers at least one heartbeat interval or consumer poll interval.
var solutions = []solution{
	{"one-message", "hint", inRaft + "crash,start={0},target=S2;crash,start={1},target=S3;request,at={2},from=C1", 400, 460, 12},
	{"one-message", "the request precedes the crashes", inRaft + "request,at=401ms,from=C1;crash,start={0},target=S4+S5", 405, 470, 7},
	{"one-message", "the leader is one of the crashed servers", inRaft + "crash,start={0},target=S1+S2;request,at={10},from=C1", 400, 460, 20},
	{"one-message", "a restart before the response arrives", inRaft + "crash,start=390ms,end={0},target=S4+S5;request,at=400ms,from=C1,to=S1", 443, 449, 3},

	{"a-bad-network", "hint", inRaft + "request,at=400ms,from=C1;drop,at={0},from=S1,to=C1;drop,at={130},from=S1,to=C1", 463, 472, 3},

	{"what-is-correct", "hint", inBackup + "partition,start={0},side=S1;request,at={5},from=C1,to=S1;request,at={150},from=C1,to=S2", 300, 340, 7},
	{"what-is-correct", "both servers restart", inBackup + "request,at=300ms,from=C1,to=S1;crash,start={0},end={20},target=S1+S2;request,at={600},from=C1", 340, 400, 20},

	{"one-value", "A is not delivered", bothProposers + onlyS3HasA + "deliver+only=(2,4,5)", 0, 0, 1},
	{"one-value", "the server that accepted A is down", bothProposers + onlyS3HasA + "stop+server=3;deliver+only=(2,4,5)", 0, 0, 1},
	{"one-value", "A arrives too late", bothProposers + onlyS3HasA + "deliver+only=(2,4,5);deliver+from=1+to=4", 0, 0, 1},
	{"one-value", "an acceptor has B with a higher ballot", bothProposers + onlyS3HasA + "deliver+only=(2,4,5);crash+server=2;" +
		"deliver+from=2+to=4;deliver+from=2+to=5;deliver+from=5+to=2;deliver+only=(2,4)", 0, 0, 1},

	{"a-leader", "hint", inRaft + "partition,start={0},side=S1", 400, 460, 12},
	{"a-leader", "a minority partition", inRaft + "partition,start={0},side=S1+S2", 400, 460, 20},
	{"a-leader", "a pause", inRaft + "pause,start={0},target=S1", 400, 460, 20},

	{"raft", "hint", inRaft + "partition,start={0},side=S1+S2;request,at={10},from=C1,to=S1;recovery,at={400},target=all,of=links", 390, 450, 12},
	{"raft", "the leader crashes with the entry", inRaft + "partition,start=390ms,side=S1;request,at=400ms,from=C1,to=S1;crash,start={0},target=S1;" +
		"recovery,at=800ms,target=all,of=links;recovery,at=900ms,target=S1,of=power", 420, 480, 20},

	{"paxos", "hint", inPaxos + "crash,start=391ms,target=S5;request,at=392ms,from=C1;crash,start={0},target=S1;" +
		"recovery,at={15},target=S5,of=power;expiry,at={16},target=S5", 445, 900, 35},
	{"paxos", "hint, without waiting", inPaxos + "crash,start=391ms,target=S5;request,at=392ms,from=C1;crash,start={0},target=S1;" +
		"recovery,at={1},target=S5,of=power;expiry,at={2},target=S5", 493, 525, 8},
	{"paxos", "a heartbeat is in flight", inPaxos + "crash,start=391ms,end={5},target=S5;request,at=392ms,from=C1;crash,start={0},target=S1;" +
		"expiry,at={6},target=S5", 460, 520, 5},
	{"paxos", "a follower was partitioned", inPaxos + "partition,start=391ms,side=S5;request,at=392ms,from=C1;crash,start={0},target=S1;" +
		"recovery,at={15},target=all,of=links;expiry,at={16},target=S5", 480, 880, 100},

	{"cut-off", "hint", inReads + "partition,start={0},side=S1;request,at={400},from=C1,to=S2;request,at={900},from=C1,to=S1", 400, 460, 12},
	{"cut-off", "the write waits for the election", inReads + "partition,start={0},side=S1;request,at={10},from=C1;request,at={990},from=C1,to=S1", 400, 460, 20},
	{"cut-off", "the new leader crashes", inReads + "partition,start=400ms,side=S1;request,at=700ms,from=C1,to=S2;crash,start={0},target=S2;request,at=900ms,from=C1,to=S1", 800, 1000, 100},

	{"snapshots", "S1 only misses messages", withSnapshots + "timeout+server=3;deliver;request+server=3;request+server=3;deliver+only=(2,3);drop;heartbeat+server=3;deliver", 0, 0, 1},

	{"members", "S5 is elected", duringChange + "deliver;" + oldOnesCrash + "timeout+server=5;deliver", 0, 0, 1},
	{"members", "the election comes first", duringChange + "deliver;timeout+server=4;deliver;" + oldOnesCrash + "request+server=4;deliver", 0, 0, 1},
	{"members", "S1 has a longer log", duringChange + "deliver;request+server=1;drop;" + oldOnesCrash + "timeout+server=4;deliver", 0, 0, 1},

	{"a-queue", "hint", inQueue + "action,at=1s,target=C1,do=publish;action,at={0},target=C2,do=lose-ack", 1010, 2010, 500},
	{"a-queue", "a pause", inQueue + "action,at=1s,target=C1,do=publish;pause,start={0},end={4000},target=C2", 1100, 2000, 450},
	{"a-queue", "a crash before the acknowledgement is sent", inQueue + "action,at=1s,target=C1,do=publish;crash,start={0},end=7s,target=S1+S2+S3;" +
		"crash,start=2.5s,end=8s,target=C2", 1200, 2000, 800},
	{"a-queue", "with exchanges", inAMQP + "action,at=1s,target=C2,do=lose-ack;action,at=1.1s,target=C1,do=publish+direct+order", 0, 0, 1},

	{"a-replicated-queue", "hint", inQueue + "crash,start=1s,target=C2;action,at={0},target=C1,do=publish;crash,start={40},target=leader;action,at={50},target=C3,do=consume", 1010, 1260, 125},
	{"a-replicated-queue", "the consumer is busy", inQueue + "action,at=1s,target=C1,do=publish;action,at=1.1s,target=C1,do=publish;crash,start={0},target=leader", 1200, 2000, 400},
	{"a-replicated-queue", "the message has been requeued", inAMQP + "action,at=1s,target=C1,do=publish+direct+order;crash,start=1.5s,target=C2;" +
		"crash,start={0},target=leader;action,at=8s,target=C3,do=consume+orders", 3000, 6000, 3000},
	{"a-replicated-queue", "one of two copies", inAMQP + "action,at=1s,target=C1,do=publish+topic+order.error;crash,start=2s,target=leader;action,at=3s,target=C3,do=consume+alerts", 0, 0, 1},

	{"routing", "hint", inAMQP + "action,at={0},target=C1,do=bind+direct+alerts+order;action,at={1},target=C1,do=publish+direct+order", 1000, 1250, 125},
	{"routing", "a new key", inAMQP + "action,at=1s,target=C1,do=bind+direct+alerts+a;action,at=2s,target=C1,do=bind+direct+orders+a;action,at=3s,target=C1,do=publish+direct+a", 0, 0, 1},

	{"mqtt", "hint", inMQTT + "action,at=1s,target=C1,do=publish+1;action,at={0},target=C1,do=lose+PUBACK", 1005, 1035, 10},
	{"mqtt", "the subscriber's PUBACK is lost", inMQTT + "action,at=1s,target=C2,do=lose+PUBACK;action,at={0},target=C1,do=publish+1", 1100, 2100, 250},
	{"mqtt", "a subscription with QoS 1", inMQTT + "action,at=1s,target=C3,do=subscribe+1;action,at=1.1s,target=C3,do=lose+PUBACK;action,at=2s,target=C1,do=publish+2", 0, 0, 1},
	{"mqtt", "the publisher crashes", inMQTT + "action,at=1s,target=C1,do=publish+1;crash,start={0},end=2s,target=C1", 1005, 1035, 15},

	{"a-log", "hint", inLog + "action,at=1s,target=C3,do=lose-commit;action,at=1.1s,target=C2,do=publish+alice;crash,start={0},end={1},target=C3", 2600, 4600, 500},
	{"a-log", "a member joins", inLog + "action,at=1s,target=C3,do=lose-commit;action,at=1.1s,target=C2,do=publish+alice;action,at={0},target=C4,do=join", 2600, 3600, 500},
}

var relativeTime = regexp.MustCompile(`\{(\d+)\}`)

func (a solution) linkAt(ms int) string {
	return relativeTime.ReplaceAllStringFunc(a.link, func(text string) string {
		later, _ := strconv.Atoi(text[1 : len(text)-1]) // the pattern matches only digits
		return fmt.Sprintf("%dms", ms+later)
	})
}

// TestChallengesAcceptEverySolution follows each hint at many start times, and tries alternative solutions.
func TestChallengesAcceptEverySolution(t *testing.T) {
	testflags.OnlySlow(t)
	for _, a := range solutions {
		t.Run(a.challenge+"/"+a.name, func(t *testing.T) {
			assert.True(t, judge(t, a.challenge, a.linkAt(a.from)).Solved, a.linkAt(a.from))
			t.Run("later", func(t *testing.T) {
				testflags.OnlyExhaustive(t)
				for ms := a.from + a.by; ms <= a.to; ms += a.by {
					assert.True(t, judge(t, a.challenge, a.linkAt(ms)).Solved, a.linkAt(ms))
				}
			})
		})
	}
}

// The final state resembles a solution, but is rejected because the commit happened before the last old member stopped.
func TestMembersChallengeRejectsEarlyCommit(t *testing.T) {
	const early = duringChange + "deliver;stop+server=1;stop+server=2;timeout+server=4;deliver;stop+server=3"
	assert.False(t, judge(t, "members", early).Solved)
	assert.False(t, judge(t, "members", early+";heartbeat+server=4;deliver").Solved, "a follower learning of the earlier commit must not solve the challenge")
	assert.False(t, judge(t, "members", early+";request+server=4;deliver+from=4+to=5").Solved)
	assert.True(t, judge(t, "members", early+";request+server=4;deliver").Solved)
}

// An entry counts as overwritten even if its replacement has a lower term.
func TestOverwriteByLowerTermIsDetected(t *testing.T) {
	_, ok := overwritten(runWithTerms(3, 2))
	assert.True(t, ok)
	_, ok = overwritten(runWithTerms(2, 0, 2)) // the entry is lost in a crash and then retransmitted, which is not an overwrite
	assert.False(t, ok)
}

// runWithTerms returns a run in which one log index successively contains entries with the given terms.
func runWithTerms(terms ...uint64) *recording.Run {
	closeUp := &runrecord.CloseUp{Events: make([]sim.Event, 1)}
	for _, term := range terms {
		closeUp.Entries = append(closeUp.Entries, runrecord.EntryChange{Place: 1, Entry: runrecord.Entry{Mark: term}})
	}
	return &recording.Run{CloseUp: closeUp}
}

// If the student follows the Paxos lesson's hint at the wrong time, the verdict explains what happened.
func TestPaxosChallengeExplainsMistimedAttempt(t *testing.T) {
	testflags.OnlySlow(t)
	const hint = inPaxos + "crash,start=390ms,target=%[1]s;request,at=400ms,from=C1;crash,start=485ms,target=S1;" +
		"recovery,at=486ms,target=%[1]s,of=power;expiry,at=%dms,target=%[1]s"
	assert.Contains(t, judge(t, "paxos", fmt.Sprintf(hint, "S3", 487)).Text, "S3 is elected before any command is chosen")
	assert.Contains(t, judge(t, "paxos", fmt.Sprintf(hint, "S5", 900)).Text, "S5 ")
	assert.Contains(t, judge(t, "paxos", lateCandidate).Text, "S2 is missing a command and starts an election, but S4 wins")
}

// A hint describes the run up to the time shown, although the engine knows how the run continues.
func TestHintsIgnoreLaterEvents(t *testing.T) {
	const (
		write     = "sandbox-reads/backup/1?v=8&faults=request,at=301ms,from=C1,to=S1&at="
		failover  = "sandbox/paxos/1?v=8&faults=request,at=400ms,from=C1;crash,start=700ms,target=S1&at="
		published = "queue-sandbox/raft/1?v=8&faults=action,at=1s,target=C1,do=publish&at="
	)
	for _, c := range []struct{ challenge, link, want string }{
		{"what-is-correct", write + "301ms", "No write has been acknowledged."},
		{"what-is-correct", write + "400ms", "A write has been acknowledged,"},
		{"paxos", failover + "401ms", "No command has been chosen."},
		{"paxos", failover + "2s", "No server has started an election"},
		{"a-queue", published + "900ms", noMessage},
		{"a-queue", published + "9s", "processed twice"},
		{"raft", "sandbox/raft/1?v=8&faults=request,at=400ms,from=C1;crash,start=500ms,target=S1&at=510ms", "No new leader has been elected"},
	} {
		assert.Contains(t, judge(t, c.challenge, c.link).Text, c.want, c.link)
	}
}

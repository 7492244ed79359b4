package play

// claims lists the statements that the lessons and lectures make about each of their runs.
var claims = map[string][][]claim{
	"01-one-message": {{
		says("S1 sets x to 1 and sends its response.", "S1 ← C1 Request", `C1 x: write\("1"\): ok`),
	}, {
		says("C1 receives no response", "S1 crashed", "C1 ✗ S1 Request", "!C1 ← "),
	}, {
		says("C1 sends its request to the leader, S1.", "now: S1 is leader", "S1 ← C1 Request", `C1 x: write\("1"\): ok`),
		says("sends it to the four followers", "S1 has entry 2", "S. has entry 2", "S. has entry 2", "S. has entry 2", "S. has entry 2"),
		says("Once two followers have acknowledged the entry", "match=2", "!Reply\\(client", "match=2", "!match=2", `S1 → C1 Reply`, "match=2", "match=2"),
		says("The client waits about 50 ms", `ok after (4[5-9]|5[0-5])ms`),
		says("from the leader's next message, after the client has received its response", "!commit=2", "C1 ← S1 Reply", `entries=\[\] commit=2`),
	}, {
		says("The same run as a diagram", "now: S1 is leader", "!Request", "verdict: ok"),
	}, {
		says("the first run, with one server", "!S2", "verdict: ok"),
	}},
	"02-a-bad-network": {{
		says("It sends its request to S3, which redirects it to S1.", "S3 ← C1 Request", "not leader leader=1", "S1 ← C1 Request"),
		says("a single message is lost: the response to the client", "!✗", `S1 ✗ C1 Reply\(.* ok`, "!✗"),
		says("sends the same request again", "✗", "S1 ← C1 Request.*sequence=1", "C1 ← S1 Reply.* ok"),
		says("The command is in the log only once.", "S1 has entry 2", "!has entry 3"),
	}, {
		says("The same run as a diagram", "now: S1 is leader", "!Request", "verdict: ok"),
	}},
	"03-what-is-correct": {{
		says("C1 writes the value 1 to S1, and then reads it back.", "S1 ← C1", `write\("1"\): ok`, "S1 ← C1", `read\(\): ok "1"`),
		says("C1 writes the value 2 to S2, which acknowledges the write.", "S1 partitioned from the other servers", "C1 ← S2 Reply.* ok", `write\("2"\): ok`),
		says("C1 reads from S1, which returns the old value, 1.", `write\("2"\)`, "C1 ← S1 Reply", `read\(\): ok "1"`, "verdict: violation Linearizability"),
		says("No server has crashed", "!crashed"),
	}},
	"04-one-value": {{
		says("Only now does S1 know that A is chosen.", "!known to .S", "S4 -> S1 Accepted", showing("A by [S3 S4] known to [S1]")),
	}, {
		says("S3 keeps A and S4 keeps B, so no value can be chosen", "!picture: [AB]", `S4 Accept\(A`, `S3 Accept\(B`, "!picture: [AB]", "S3 acceptor: accepted A", "S4 acceptor: accepted B", "S5 down"),
	}, {
		says("the two proposers disagree", "VIOLATION", "S1.*has learned A", "S2.*has learned B"),
	}, {
		says("This run begins when S3 and S4 have accepted A.", "now: S3.*accepted A", "now: S4.*accepted A"),
		says("S4 reports that it has accepted A, and S5 reports that it has accepted nothing.", `S4 -> S2 Report\(A`, `S5 -> S2 Report\(nothing`),
		says("it proposes A instead of its own value, B", "now: S2.* of B", `S2 -> S4 Accept\(A`, "!VIOLATION"),
	}, {
		says("also finds that they have accepted nothing", `!Report\([AB]`, "VIOLATION"),
	}, {
		says("S3 has not seen an attempt higher than 1.1, so it accepts S1's delayed proposal.", "!VIOLATION", "S3.*promised 1.1, accepted 1.1=A", "S4.*promised 1.2, accepted 1.2=B"),
	}, {
		says("S3 reports that it accepted A in attempt 1.1, and S4 reports that it accepted B in attempt 1.2.", `S3 -> S1 Promise\(2.1, accepted 1.1=A`, `S4 -> S1 Promise\(2.1, accepted 1.2=B`, `Accept\(2.1=A`, "VIOLATION"),
	}, {
		says("S1 again learns that A was accepted in attempt 1.1 and B in attempt 1.2. This time it proposes B", "S3 -> S1 Promise.*1.1=A", "S4 -> S1 Promise.*1.2=B", `Accept\(2.1=B`, "!VIOLATION"),
	}, {
		says("forgetting both its promise and that it accepted B", "now: S4.*promised 1.2, accepted 1.2=B", "VIOLATION", "S4.*promised 1.1, accepted 1.1=A"),
	}},
	"05-a-leader": {{
		says("S4's timer expires first.", "S1 crashed", "!candidate", "S4 became candidate of term 2", "!became candidate"),
		says("With three of five votes, S4 becomes leader.", "granted=true", "!became leader", "granted=true", "!granted", "S4 became leader of term 2"),
		says("sooner than 150 ms after the crash", `^0\.400\d*s S1 crashed`, `^0\.5[0-4]\d*s S4 became candidate`),
	}, {
		says("As a result, S2 becomes leader, and S4 follows it.", "now: S1 is down", "now: S2 is leader, term 2", "now: S4 is follower, term 2"),
	}},
	"06-raft": {{
		says("commits it without S3", "S1 has entry 2", "!S3 has entry 2", "C1 ← S1 Reply.* ok"),
		says("S3 doesn't have that entry, so it rejects them.", "S3 started", `S3 ← S5 AppendEntries\(.*prev=2/1`, "S5 ← S3 AppendEntriesReply.*rejected", "S5 ← S3 AppendEntriesReply.*rejected"),
		says("and sends entry 2.", "rejected", "S3 has entry 2 of term 1"),
		says("S3 acknowledges entry 2 and then entry 3", "S5 ← S3.*match=2", "S5 ← S3.*match=3"),
	}, {
		says("No client was told that c1 or c2 was applied", "!S1 -> client.* ok", "S1 raft: entries replaced", "!S1 -> client.* ok"),
	}, {
		says("A server with a newer entry could still be elected and overwrite it.", "S1 became leader of term 4", "S5 became leader of term 5"),
	}, {
		says("S4 and S5 elect S2 in term 2. S1 and S3 are unaware of the election.", "S4 -> S2.*granted=true", "S5 -> S2.*granted=true", "S1 leader term=1", "S3 follower term=1"),
		says("S1 commits it and responds to its client", "!client", "S2 became leader", "S1 -> client.* ok", "!VIOLATION"),
	}},
	"07-paxos": {{
		says("The run begins without a leader.", "!is leader", `← S1 Prepare\(`),
		says("Once a majority have replied with promises, S1 becomes leader.", "Promise", "!became leader", "Promise", "S1 became leader"),
		says("S1 sends Accept for slot 1, without another Prepare.", "S1 became leader", "!Prepare", `Accept\(1\.1 1=`, "Accepted", "Accepted", "C1 ← S1 Reply.* ok"),
	}, {
		says("all three servers know that the command c1 is chosen", "now: S1 leader.*chosen 1", "now: S2.*chosen 1", "now: S3.*chosen 1"),
		says("Prepare names the first slot whose chosen value the candidate doesn't know.", `S2 Prepare\(2.3 from 2`, "!Prepare"),
		says("S2's promise reports c3 for slot 3 and nothing for slot 2.", `S2 -> S3 Promise.*accepted=\[3=7/3@1.1\]`),
		says("No client received a response for c2 or c3", "!client"),
	}, {
		says("Neither c2 nor c3 is applied.", `!picture:.*c[23][^;]*\|`),
		says("No client received a response for c2 or c3", "!client"),
	}, {
		says("so it requests the chosen values", `S1 Heartbeat\(2.3 chosen=3\)$`, `S1 -> S3 CatchUpRequest\(from 2`),
		says("S2 has accepted both values in this leader's ballot", "!S2 -> S3 CatchUpRequest"),
	}, {
		says("S3 reports B as chosen, without a ballot.", `S3 -> S1 CatchUp`, `S3 -> S1 Promise\(3.1 chosen=1 accepted=\[\]`),
		says("Now A is chosen too.", "!VIOLATION", `S3 -> S1 Accepted\(3.1`, "VIOLATION Only One Value: S1 considers A chosen"),
	}, {
		says("S1 learns from the reply that B is chosen, but wrongly remains leader.", "now: S1 leader", "S1 -> S3 CatchUpRequest", "S3 -> S1 CatchUp", "!pre-empted", `S1 -> S2 Heartbeat\(2.1 chosen=2`),
		says("so it applies A instead of B", "!VIOLATION", `Heartbeat\(2.1 chosen=2`, "VIOLATION Only One Value: S2 considers A chosen"),
	}, {
		says("repeats the request from lesson 1, using Paxos", "now: S1 is leader", "S1 ← C1 Request", `← S1 Accept\(`, `C1 x: write\("1"\): ok`),
	}},
	"08-cut-off": {{
		says("The entry reaches only S2, so it is not committed, and C1 receives no response.", "S1 has entry 2 of term 1", "S2 has entry 2 of term 1", "!has entry 2 of term 1", `write\("1"\): unknown`),
		says("Now there are two leaders, in terms 1 and 2.", "now: S1 is leader, term 1", "!S1 stepped down", "S4 became leader of term 2"),
		says("A second request goes to S4, which commits it.", "S4 ← C1 Request", "!links.* restored", `write\("2"\): ok`),
		says("S1 learns of term 2 and becomes a follower", "links.* restored", "S1 stepped down", "S1 has entry 2 of term 2"),
		says("is removed from the logs of S1 and S2", "links.* restored", "S2 has entry 2 of term 2"),
	}},
	"09-snapshots": {{
		says("No snapshot was sent over the network.", "now: S3 down", "!InstallSnapshot", "S1 raft: snapshot taken", "!InstallSnapshot", "S2 raft: snapshot taken"),
	}, {
		says("It rejects the next heartbeat, because it is missing entry 4.", "S3 -> S1.*prev=4 rejected, continue from 2"),
		says("it travels in chunks", "S3 InstallSnapshot.*done=false", "S3 InstallSnapshot.*done=true"),
	}},
	"10-members": {{
		says("whose logs are empty", `now: S1 leader.*members=\[1 2 3\]$`, "now: S4.*log=0/0", "now: S5.*log=0/0"),
		says("S4 acknowledges the entry, which completes the membership change.", "!S[23] -> S1.*match=3", "S4 -> S1.*match=3", "!match", "AdminReply.* ok"),
	}, {
		says("S2 and S3 are partitioned from the other servers, and never learn of the membership change.", "!VIOLATION", `^S2 leader.*members=\[1 2 3\]$`, `^S3.*members=\[1 2 3\]$`),
		says("The change was never acknowledged", "!AdminReply"),
	}},
	"q2-a-queue": {{
		says("Only now does the queue delete it.", "m1 stored to queue orders", "m1 delivered to C2", "m1 processed to C2", "m1 acknowledged", "!m1 delivered"),
	}, {
		says("The queue waits until the lease has expired, and then delivers m1 to C3.", "m1 delivered to C2", "C2 crashed", "!m1 (delivered|processed)", "m1 expired", "m1 delivered to C3", "m1 processed to C3"),
	}, {
		says("the work was done twice", "m1 processed to C3", "m1 processed to C2", `C2 .*acknowledge.*: ok false`),
	}, {
		says("C1 publishes m1 and then m2", "m1 stored", "m2 stored", "C2 crashed"),
		says("C2 receives m1 again, and processes it after m2.", "m1 delivered to C2", "!m1 (processed|expired)", "m2 processed to C2", "m1 expired", "m1 processed to C2"),
	}},
	"q3-a-replicated-queue": {{
		says("The leader crashes, and the other servers elect a new leader.", "m1 delivered to C2", `S\d crashed`, "became leader", "m1 processed"),
		says("The message is delivered only once.", "m1 delivered", "!m1 delivered", "m1 acknowledged", "!m1 delivered"),
	}, {
		says("its successor never receives the write", "S1 partitioned from the other servers", "C1 ← S1 Reply.* ok", `write\("1"\): ok`, "C1 ← S2 Reply.* ok", `read\(\): ok null`, "verdict: violation"),
	}},
	"q4-routing": {{
		says("m1 reaches the `orders` queue", "!m1 stored to queue [^o]", "m1 stored to queue orders", "!m1 stored"),
		says("the `orders` and `alerts` queues each receive a copy", "m2 stored to queue (orders|alerts)", "m2 stored to queue (orders|alerts)", "!m2 stored"),
		says("every bound queue, here `alerts`", "!m3 stored to queue [^a]", "m3 stored to queue alerts", "!m3 stored"),
		says("No binding matches, so the message is dropped.", "!m4 stored", "m4 lost", "!m4 stored"),
	}},
	"q6-mqtt": {{
		says("The packet is lost, and so is the message.", "!m1 processed", "m1 lost", "!m1 processed"),
	}, {
		says("C1 resends PUBLISH, and C2 receives the message.", "m1 dropped.*PUBLISH", "C1 reconnects", "m1 processed to C2", "!m1 processed"),
	}, {
		says("C2 receives the message only once", "dropped.*PUBREC", "PUBREL", "PUBCOMP"),
		says("C2 receives the message only once", "m1 processed to C2", "!m1 processed"),
	}},
	"q7-a-log": {{
		says("The partition's leader appends the record, m1, at offset 0.", "m1 stored to partition.*offset 0"),
		says("can read m1 only now that it is below the high watermark", "!m1 delivered", "high watermark", "m1 delivered to C3", "m1 processed to C3", "m1 acknowledged"),
	}, {
		says("each member is assigned one partition", "m. processed to C3"),
		says("each member is assigned one partition", "m. processed to C4"),
	}, {
		says("Compaction removes m1, and m2 keeps its offset", "!m2 dropped", "m1 dropped.*Compaction.*m2 is a newer record.*Offset 0 is left empty", "!m2 dropped"),
	}},
	"teaching": {{
		says("S4 has just won", "now: S1 is down", "now: S4 is leader, term 2"),
	}, {
		says("each has two votes", "now: S1 candidate term=1 vote=1", "now: S2 candidate term=1 vote=2", "now: S3.*vote=1", "now: S4.*vote=2"),
	}, {
		says("still believes that it leads", "now: S1 is leader, term 1", "now: S4 is leader, term 2"),
	}, {
		says("no side has a majority", "!became leader", `C1 x: write\("1"\): unknown`, "!became leader"),
	}, {
		says("S1 still returns the old value", "now: S1 is leader", "now: S2 is leader", "C1 ← S1 Reply", `read\(\): ok "1"`, "verdict: violation"),
	}, {
		says("A majority stores the second entry", "now: S1 leader term=4.*commit=0", "now: S2.*log=2/2", "now: S3.*log=2/2", "now: S5.*log=2/3", "S5 became leader"),
	}, {
		says("B has been chosen, while the proposal for A is still in flight.", "now: S2.*has learned B", `S3 Accept\(A`, "VIOLATION.*A is chosen"),
	}, {
		says("S1 and S2 interrupt each other", "now: S1.*preparing 2.1", "now: S2.*proposing in 1.2", "now: S3.*promised 2.1, accepted nothing"),
	}, {
		says("so the leader stays", "now: S1 leader term=1", "now: S3.*term=1", "!S1 stepped down"),
	}, {
		says("its log is too short", "S1 ← S3 AppendEntriesReply.*rejected", "S3 has entry 2"),
	}, {
		says("C3 has received the message in the meantime", "m1 processed to C2", `C2 .*acknowledge.*: ok false`),
	}, {
		says("S1, S2 or S5 can be elected.", "now: yes: S1, S2 or S5 can be elected"),
		says("only S1 denies S5 its vote", "yes: S5", `; denied by S1 \(higher last term\)\n`, "yes: at index 2"),
	}, {
		says("A or B can be chosen.", "now: yes: A or B can be chosen", "S2 and S3, among which B", "no: a new value"),
	}},
}

// otherEndings lists the lessons' claims about runs that the lessons describe but do not show. Each such run
// continues an example with different commands.
var otherEndings = []struct {
	lesson, link, commands string
	claim                  claim
}{
	{"04-one-value", "step/draft-one-proposer/3", "drop",
		says("If every reply from the acceptors were lost, A would still be chosen.", showing("A by [S3 S4] known to []"))},
	{"04-one-value", "step/promise/15", "deliver",
		says("rejects proposal 1.1 with a *Nack*", "S4 -> S1 Nack")},
	{"04-one-value", "step/promise/13", "crash server=4; deliver",
		says("Rule 5", "S4 -> S1 Nack", "!VIOLATION")},
	{"04-one-value", "step/promise/5", "deliver from=1 to=5 nth=2; state",
		says("Accepting n also promises n.", "now: S5.*promised 0.0", "!Prepare", "S5.*promised 1.1, accepted 1.1=A")},
	{"04-one-value", "step/promise/5", "drop; crash server=1; deliver",
		says("A proposer never uses a number twice", `!Prepare\(1.1`, `Prepare\(2.1`)},
	{"04-one-value", "step/promise/5", "deliver from=1 to=3; stop server=1; stop server=4; deliver only=(2,3,5)",
		says("A new attempt with S3 and S5 settles the question", showing("A by [S3 S5] known to [S2]"))},
	{"04-one-value", "step/synod/1/cluster+n=5+proposers=1+learners=1", "deliver only=(1,3,4); drop; timeout server=2; deliver",
		says("it asks a proposer to make another attempt", "S2 -> S1 Ask", `Prepare\(2.1`, showing("A by [S3 S4] known to [S1 S2]"))},
	{"05-a-leader", "step/old-leader-commits/32", "drop; request server=1; deliver",
		says("it can't commit a *new* entry", "!client.* ok", "S1 stepped down", "!client.* ok")},
	{"09-snapshots", "step/snapshot/35", "duplicate from=1 to=3; deliver from=3 to=1 nth=2; request server=1; deliver from=1 to=3 nth=2; deliver from=1 to=3",
		says("it ignores the snapshot", "snapshot installed", "S3 InstallSnapshot", "!snapshot installed", `picture:.*; # # # # \| c4$`)},
	{"09-snapshots", "step/paxos/1/cluster+n=3+snapshot=1", "stop server=3; timeout server=1; deliver; request server=1; deliver; stop server=2; start server=3; timeout server=3; deliver",
		says("The candidate counts this promise only after it has caught up.", "S1 -> S3 Promise.*chosen=1", "!no-op", "S1 -> S3 .*Snapshot", "!no-op")},
	{"10-members", "step/two-majorities/38", "heal; heartbeat server=2; deliver; state",
		says("S1 uses the old configuration again", "S1 raft: entries replaced", `S1 follower.*members=\[1 2 3\]$`)},
	{"10-members", "step/joint-consensus/10", "change server=1 servers=(2,3); deliver",
		says("without counting its own copy, and steps down", "!stepped down", "S2 -> S1.*match=2", "!stepped down", "S3 -> S1.*match=2", "S1 stepped down")},
	{"10-members", "step/joint-consensus/10", "stop server=2; stop server=3; change server=1 servers=(1); deliver",
		says("a membership change needs a majority of the old members", "S3 is down", "!AdminReply.* ok")},
}

// longRuns lists the lessons' claims about runs that appear only as figures.
var longRuns = []struct {
	lesson, link string
	claims       []claim
}{
	{"02-a-bad-network", "lossy/raft/1?v=8&at=500ms", []claim{
		says("From 1 s to 8 s in this run, one message in ten is lost", "!✗", `^1(\.0*)?s .*fault began`, "✗", `^8(\.0*)?s .*fault ended`, "!✗"),
	}},
	{"06-raft", "rolling-restart/raft/1?v=8", []claim{
		says("When a follower crashes", "crashed", "started", "crashed"),
		says("When the leader crashes, responses stop until a new leader is elected.", "crashed", "became leader"),
	}},
	{"08-cut-off", "minority-partition/raft/1?v=8&at=fault", []claim{
		says("In the first band, both servers are followers", "!became leader", "fault ended", "fault began", "became leader", "fault ended"),
	}},
	{"08-cut-off", "majority-partition/raft/1?v=8&at=fault", []claim{
		says("During the four-second partition, no operation completes.", "fault began", `!: ok .* after \d\d+ms`, "fault ended"),
		says("If a client gives up before the network heals", "fault began", ": unknown", "fault ended"),
		says("The operations that are still pending can succeed afterwards.", "fault ended", `: ok .* after [1-3]\.\d+s`),
	}},
	{"q3-a-replicated-queue", "queue-failover/raft/1?v=8", []claim{
		says("the leader crashes and restarts. Later, the leader is partitioned", "crashed", "became leader", "started", "fault began.*partitioned from", "became leader", "verdict: ok"),
	}},
}

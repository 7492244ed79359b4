package narrator

import (
	"cmp"
	"strings"

	"quorumlab/node"
)

// coveragePhrases contains a verb phrase for each built-in coverage point, to follow the name of
// the server that reached it. The keys appear in saved results, so they cannot be reworded.
var coveragePhrases = map[node.Mark]string{
	"paxos: a candidate is overtaken by another":               "is preempted by another candidate",
	"paxos: a leader steps down without a quorum":              "steps down because it cannot reach a quorum",
	"paxos: new members are in force":                          "switches to the new membership",
	"paxos: a new leader fills a hole":                         "fills a hole in the log",
	"paxos: a server is handed chosen values":                  "receives chosen values that it had missed",
	"paxos: a server is handed a snapshot":                     "installs a snapshot",
	"paxos: an acceptance of a leader's former ballot arrives": "receives an Accepted message for an earlier ballot",
	"paxos: a read finds the lease expired":                    "finds that its read lease has expired",
	"paxos: a leader hands over":                               "accepts a leadership transfer",
	"paxos: an acceptor is repaired after damage":              "recovers from disk corruption",
	"raft: split vote":                                         "detects a split vote",
	"raft: failed election":                                    "times out without winning the election",
	"raft: entries replaced":                                   "replaces conflicting log entries",
	"raft: leader without a quorum stepped down":               "steps down because it cannot reach a quorum",
	"raft: snapshot taken":                                     "takes a snapshot",
	"raft: snapshot sent":                                      "sends a snapshot",
	"raft: snapshot installed":                                 "installs a snapshot",
	"raft: lease expired":                                      "finds that its read lease has expired",
	"raft: leadership handed over":                             "transfers leadership",
	"raft: membership changed":                                 "completes a membership change",
	"raft: configuration rolled back":                          "rolls back its configuration",
	"raft: damage found":                                       "detects disk corruption",
	"raft: repaired after damage":                              "recovers from disk corruption",
	"raft: damaged, and no leader to be repaired by":           "has corrupt data and no leader to repair it",
	"raft: a leader reports lost entries to a follower":        "reports lost entries to a follower",
}

// describeCoverage returns a verb phrase for a coverage point. A user-defined point is quoted
// without its protocol prefix, because its grammatical form is unknown.
func describeCoverage(mark node.Mark) string {
	if phrase, ok := coveragePhrases[mark]; ok {
		return phrase
	}
	protocol, text, _ := strings.Cut(string(mark), ": ")
	return "reports “" + cmp.Or(text, protocol) + "”"
}

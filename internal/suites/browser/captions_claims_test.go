package browser

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"quorumlab/node"
)

// This file contains the grammar of the player's captions, and the meaning of each of their claims.

// facts contains everything that a caption is checked against.
type facts struct {
	now     *clusterState
	step    *step
	slots   bool   // whether the protocol is Paxos, whose values keep their identity in a new ballot
	subject string // the machine that the current sentence is about
	words   []string
}

func (f *facts) before() serverState { return f.step.before.servers[f.subject] }
func (f *facts) after() serverState  { return f.step.after.servers[f.subject] }

// is reports whether the step is of one of the given kinds, and concerns the subject.
func (f *facts) is(kinds ...string) bool {
	return slices.Contains(kinds, f.step.kind) && f.step.machine == f.subject
}

func (f *facts) number(word int) uint64 {
	n, _ := strconv.ParseUint(f.words[word], 10, 64)
	return n
}

func (f *facts) names(word int) []string { return machineName.FindAllString(f.words[word], -1) }

// indexes expands a list of log indexes, such as "2 to 4" or "2, 3 and 5".
func (f *facts) indexes(word int) (all []uint64) {
	var first, last uint64
	if n, _ := fmt.Sscanf(f.words[word], "%d to %d", &first, &last); n == 2 {
		for i := first; i <= last; i++ {
			all = append(all, i)
		}
		return all
	}
	for _, text := range regexp.MustCompile(`\d+`).FindAllString(f.words[word], -1) {
		i, _ := strconv.ParseUint(text, 10, 64)
		all = append(all, i)
	}
	return all
}

// changed returns the indexes of the subject's log entries that existed before the step, were not
// compacted by it, and pass a test. The entry now is zero if it no longer exists.
func (f *facts) changed(test func(old, now logEntry) bool) (indexes []uint64) {
	before, after := f.before(), f.after()
	for _, i := range slices.Sorted(maps.Keys(before.log)) {
		if after.up && i >= after.first && test(before.log[i], after.log[i]) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

func (f *facts) overwritten() []uint64 {
	return f.changed(func(old, now logEntry) bool {
		return now != logEntry{} && (now.value != old.value || !f.slots && now.term != old.term)
	})
}

func (f *facts) deleted() []uint64 {
	return f.changed(func(_, now logEntry) bool { return now == logEntry{} })
}

// repeated reports whether the subject has stored the same value with a new ballot in a slot, as a
// leader if the verb is "proposes", and returns all such slots.
func (f *facts) repeated(verb string) (slots []uint64, ok bool) {
	slots = f.changed(func(old, now logEntry) bool { return now.value == old.value && now.term != old.term && now.term != "0" })
	return slots, f.slots && f.after().leads() == (verb == "proposes")
}

// reachable returns the other running servers to which a server can send and, if bothWays is set, from
// which it can also receive.
func (f *facts) reachable(from string, bothWays bool) []string {
	return f.now.where(func(to string, s serverState) bool {
		cannotRespond := bothWays && f.now.cut[[2]string{to, from}]
		return to != from && s.runs() && !f.now.cut[[2]string{from, to}] && !cannotRespond
	})
}

// leader reports whether the first word names the only leader, and the second its term. It makes that
// server the subject.
func (f *facts) leader() bool {
	f.subject = f.words[1]
	return slices.Equal(f.leaders(), f.words[1:2]) && f.now.servers[f.subject].term == f.words[2]
}

func (f *facts) leaders() []string {
	return f.now.where(func(_ string, s serverState) bool { return s.leads() })
}

// all reports whether each server in a list passes a test.
func (f *facts) all(word int, test func(s serverState) bool) bool {
	return !slices.ContainsFunc(f.names(word), func(name string) bool { return !test(f.now.servers[name]) })
}

// collects reports whether a server is running and collecting the named kind of vote.
func collects(s serverState, vote string) bool {
	return s.runs() && len(s.insight.Votes)+s.insight.Needed > 0 && (vote == "pre-vote") == (s.insight.Vote == "pre-vote")
}

func (f *facts) progress(follower string) (before, after node.Progress) {
	find := func(s serverState) node.Progress {
		i := slices.IndexFunc(s.insight.Followers, func(p node.Progress) bool { return fmt.Sprint("S", p.Server) == follower })
		if i < 0 {
			return node.Progress{}
		}
		return s.insight.Followers[i]
	}
	return find(f.before()), find(f.after())
}

// noted reports whether the subject has reached a coverage point whose name contains the text.
func (f *facts) noted(text string) bool {
	return f.step.machine == f.subject && slices.ContainsFunc(f.step.notes, func(note string) bool { return strings.Contains(note, text) })
}

func (f *facts) sends(phrase, to string) bool {
	return f.step.machine == f.subject && slices.ContainsFunc(f.step.sent, func(m sentMessage) bool { return m.to == to && describes(phrase, m.text) })
}

var machineName = regexp.MustCompile(`[SC]\d+`)

// A claim is a pattern for a sentence or a predicate, and the condition under which it is true.
type claim struct {
	pattern *regexp.Regexp
	holds   func(f *facts) bool
}

var placeholders = strings.NewReplacer(
	"<machine>", `([SC]\d+)`,
	"<machines>", `([SC]\d+(?:(?:, | and )[SC]\d+)*)`,
	"<term>", `(term \d+|ballot \d+\.\d+)`,
	"<vote>", `(vote|pre-vote|promise)`,
	"<index>", `(?:entry|slot) (\d+)`,
	"<indexes>", `(?:entry|entries|slots?) (\d+(?:(?:, | and | to )\d+)*)`,
	"<message>", "("+messagePhrases()+")",
	"<n>", `(\d+)`,
)

func sentence(pattern string, holds func(f *facts) bool) claim {
	return claim{regexp.MustCompile(`^` + placeholders.Replace(pattern) + `(\.? |\.?$)`), holds}
}

func predicate(pattern string, holds func(f *facts) bool) claim {
	return claim{regexp.MustCompile(`^` + placeholders.Replace(pattern) + `(\. |\.?$|, and |, | and )`), holds}
}

// neutral is the condition of a sentence that makes no claim about the servers.
func neutral(*facts) bool { return true }

// sentences lists the complete sentences. A pattern must precede the patterns that match a prefix of it.
var sentences = []claim{
	sentence(`(?:The run begins|The run has begun|The servers are waiting for the next step)\.`, neutral),
	sentence(`The servers' state is unchanged\.`, func(f *facts) bool { return f.step.kind == "state" }),
	sentence(`Time passes, but no timer expires\.`, func(f *facts) bool { return f.step.kind == "wait" }),

	// roles
	sentence(`<machine> is the leader in <term>, but it is paused\.`, func(f *facts) bool { return f.leader() && f.now.servers[f.subject].paused }),
	sentence(`<machine> is the leader in <term>, but it cannot reach any other server\.`, func(f *facts) bool {
		return f.leader() && len(f.reachable(f.subject, false)) == 0
	}),
	sentence(`<machine> is the leader in <term>, but it cannot hear from any other server\.`, func(f *facts) bool {
		return f.leader() && len(f.reachable(f.subject, true)) == 0
	}),
	sentence(`<machine> is the leader in <term>, but only <n> of the <n> servers, including itself, are reachable\.`, func(f *facts) bool {
		return f.leader() && int(f.number(3)) == len(f.reachable(f.subject, true))+1 && int(f.number(4)) == len(f.now.servers)
	}),
	// Without a qualification, the sentence would hide that the leader has lost its majority.
	sentence(`<machine> is the leader in <term>\.`, func(f *facts) bool {
		return f.leader() && 2*(len(f.reachable(f.subject, true))+1) > len(f.now.servers)
	}),
	sentence(`It is replicating <index> and waiting for acknowledgements\.`, func(f *facts) bool {
		s := f.now.servers[f.subject]
		return s.runs() && s.last == f.number(1) && s.committed < s.last
	}),
	sentence(`Its heartbeats reset the followers' (?:election|leader) timers\.`, func(f *facts) bool {
		leader := f.now.servers[f.subject]
		missed := f.now.where(func(name string, s serverState) bool {
			return s.up && (s.paused || s.term != leader.term || f.now.broken[[2]string{f.subject, name}])
		})
		return len(missed) == 0 && len(f.reachable(f.subject, false)) > 0
	}),
	sentence(`((?:S\d+ \([^)]+\)(?:, | and )?)+) (both|all) believe that they are the leader\.`, func(f *facts) bool {
		leaders := f.leaders()
		isMissing := func(name string) bool { return !strings.Contains(f.words[1], name+" ("+f.now.servers[name].term+")") }
		return len(leaders) == len(f.names(1)) && !slices.ContainsFunc(leaders, isMissing) && (len(leaders) == 2) == (f.words[2] == "both")
	}),
	sentence(`<machines> are competing for <vote>s\.`, func(f *facts) bool {
		isGeneral := f.words[2] != "pre-vote"
		return f.all(1, func(s serverState) bool { return collects(s, f.words[2]) || isGeneral && collects(s, "pre-vote") })
	}),
	sentence(`<machine> is requesting <vote>s\. It has <n>(?: and needs <n>)?\.`, func(f *facts) bool {
		s := f.now.servers[f.words[1]]
		return collects(s, f.words[2]) && len(s.insight.Votes) == int(f.number(3)) && s.insight.Needed == int(f.number(4))
	}),
	sentence(`There is no leader\.`, func(f *facts) bool { return len(f.leaders()) == 0 }),
	sentence(`Each (running )?server is waiting for its (?:election|leader) timer to expire\.`, func(f *facts) bool {
		return len(f.now.where(func(_ string, s serverState) bool {
			if !s.runs() {
				return f.words[1] == ""
			}
			return !s.timerIsSet
		})) == 0
	}),

	// faults
	sentence(`All servers are down\.`, func(f *facts) bool {
		return len(f.now.where(func(_ string, s serverState) bool { return s.up })) == 0
	}),
	sentence(`<machines> (?:is|are) paused\.`, func(f *facts) bool { return f.all(1, func(s serverState) bool { return s.paused }) }),
	sentence(`<machines> resumes?\.`, func(f *facts) bool {
		wasRunning := func(name string) bool { return !f.step.before.servers[name].paused }
		return f.all(1, serverState.runs) && !slices.ContainsFunc(f.names(1), wasRunning)
	}),
	sentence(`<machines> has resumed( and stepped down)?\.`, func(f *facts) bool {
		name := f.names(1)[0]
		before, after := f.step.probed.servers[name], f.step.after.servers[name]
		steppedDown := before.leads() && !after.leads()
		return before.paused && after.runs() && steppedDown == (f.words[2] != "")
	}),
	sentence(`(?:The disks of )?<machines>(?:'s disk is| are) wiped\.`, func(f *facts) bool {
		return f.all(1, func(s serverState) bool { return s.wiped && !s.up })
	}),
	sentence(`A network partition separates <machines> from <machines>\.`, func(f *facts) bool {
		for _, a := range f.names(1) {
			for _, b := range f.names(2) {
				if !f.now.cut[[2]string{a, b}] || !f.now.cut[[2]string{b, a}] {
					return false
				}
			}
		}
		return true
	}),
	sentence(`A network partition splits the servers into <n> groups\.`, func(f *facts) bool { return f.now.groups() == int(f.number(1)) }),
	sentence(`All links are restored\.`, func(f *facts) bool { return len(f.now.broken) == 0 }),

	// causes
	sentence(`(?:The ([a-z -]+)|A timer) on <machine> expires\.`, func(f *facts) bool {
		return f.step.machine == f.words[2] && f.step.firesTimer() && (f.words[1] == "" || f.words[1] == f.step.text)
	}),
	sentence(`<machine>: ([a-z0-9' -]+) expires\.`, func(f *facts) bool {
		return f.step.machine == f.words[1] && f.step.firesTimer() && (f.step.text == "" || f.words[2] == f.step.text)
	}),
	sentence(`<machine>: ((?:raft|paxos): [^.]*)\.`, func(f *facts) bool {
		return f.step.machine == f.words[1] && slices.Contains(f.step.notes, f.words[2])
	}),
	sentence(`<machine> never receives <message> from <machine>(?:: (the link is cut|the receiver is down|the message is corrupt|the link's buffer is full))?\.`, func(f *facts) bool {
		reasons := map[string]string{"cut": "the link is cut", "machine down": "the receiver is down", "corrupt": "the message is corrupt", "overflow": "the link's buffer is full"}
		s := f.step
		return s.kind == "dropped" && s.machine == f.words[1] && describes(f.words[2], s.text) && s.peer == f.words[3] && reasons[s.reason] == f.words[4]
	}),
	sentence(`The <n> in-flight messages are dropped\.`, func(f *facts) bool { return f.step.dropped == int(f.number(1)) }),
	sentence(`<machine> sends to <machine>: (\w+).*?\)\.`, func(f *facts) bool {
		return f.step.kind == "sent" && f.step.machine == f.words[1] && f.step.peer == f.words[2] && strings.HasPrefix(f.step.text, f.words[3])
	}),
	sentence(`<machine> exits: (.*?)\.?$`, func(f *facts) bool {
		return f.step.kind == "exited" && f.step.machine == f.words[1] && f.step.text == f.words[2]
	}),
}

func (s *step) firesTimer() bool {
	return slices.Contains([]string{"expired", "fire", "timeout", "heartbeat"}, s.kind) || s.text != "" && strings.HasSuffix(s.text, "timer")
}

// groups returns the number of sets of servers between which all links are cut.
func (c *clusterState) groups() (count int) {
	seen := make(map[string]bool)
	var visit func(from string)
	visit = func(from string) {
		seen[from] = true
		for to := range c.servers {
			if !seen[to] && !(c.cut[[2]string{from, to}] && c.cut[[2]string{to, from}]) {
				visit(to)
			}
		}
	}
	for name := range c.servers {
		if !seen[name] {
			count++
			visit(name)
		}
	}
	return count
}

// predicates lists what a machine can do in a step.
var predicates = []claim{
	// crashes and restarts
	predicate(`crashes and loses its in-memory state and its disk contents`, func(f *facts) bool { return f.is("crashed") && f.after().wiped }),
	predicate(`crashes and loses its in-memory state`, func(f *facts) bool { return f.is("crashed", "stop") && !f.after().wiped }),
	predicate(`crashes and restarts from the state on its disk`, func(f *facts) bool { return f.is("crash") && f.after().up }),
	predicate(`restarts from the state on its disk`, func(f *facts) bool {
		return f.is("started", "start") && f.before().hasRun && !f.before().wiped
	}),
	predicate(`restarts with an empty disk`, func(f *facts) bool {
		return f.is("started") && f.before().hasRun && f.before().wiped && f.after().last == 0
	}),
	predicate(`completes a disk sync`, func(f *facts) bool { return f.is("synced") && f.step.text == "" }),
	predicate(`fails to sync its disk`, func(f *facts) bool { return f.is("synced") && f.step.text != "" }),

	// messages
	predicate(`receives a request from a client`, func(f *facts) bool { return f.is("request") }),
	predicate(`receives a read request from a client`, func(f *facts) bool { return f.is("read") }),
	predicate(`receives a request to transfer leadership`, func(f *facts) bool { return f.is("transfer") }),
	predicate(`receives a request to change the membership`, func(f *facts) bool { return f.is("change") }),
	predicate(`is forced to change the membership`, func(f *facts) bool { return f.is("force") }),
	predicate(`receives a late message from <machine>`, func(f *facts) bool { return f.is("delivered") && f.step.peer == f.words[1] }),
	predicate(`receives a message without anything after <index> from <machine>`, func(f *facts) bool {
		_, last := entriesIn(f.step.text)
		return f.is("delivered") && f.step.peer == f.words[2] && last <= f.number(1)
	}),
	predicate(`receives <message> from <machine>`, func(f *facts) bool {
		return f.is("delivered") && describes(f.words[1], f.step.text) && f.step.peer == f.words[2]
	}),
	predicate(`sends <machine> <message>`, func(f *facts) bool { return f.sends(f.words[2], f.words[1]) }),
	predicate(`sends <message> to all other servers`, func(f *facts) bool {
		return len(f.now.where(func(to string, _ serverState) bool { return to != f.subject && !f.sends(f.words[1], to) })) == 0
	}),
	predicate(`sends <message> to <machines>`, func(f *facts) bool {
		return !slices.ContainsFunc(f.names(2), func(to string) bool { return !f.sends(f.words[1], to) })
	}),
	predicate(`sends <n> messages`, func(f *facts) bool { return f.step.machine == f.subject && int(f.number(1)) <= len(f.step.sent) }),
	predicate(`responds to the client`, func(f *facts) bool { return strings.Contains(f.step.results, f.subject+" -> client") }),

	// roles
	predicate(`becomes ([a-z-]+)(?: in <term>)?`, func(f *facts) bool {
		return f.before().displayedRole() != f.words[1] && f.after().displayedRole() == f.words[1] && f.after().term == f.words[2]
	}),
	predicate(`starts (preparing \d+\.\d+|[a-z]+ing(?: [\w.=]*\w)?)`, func(f *facts) bool {
		return f.before().displayedRole() != f.words[1] && f.after().displayedRole() == f.words[1]
	}),
	predicate(`moves to <term>`, func(f *facts) bool { return f.before().term != f.words[1] && f.after().term == f.words[1] }),
	predicate(`has <n>(?: of the <n>)? <vote>s(?: that it needs)?`, func(f *facts) bool {
		s := f.after()
		return collects(s, f.words[3]) && len(s.insight.Votes) == int(f.number(1)) && (f.words[2] == "" || s.insight.Needed == int(f.number(2)))
	}),
	predicate(`updates its state to "([^"]*)"`, func(f *facts) bool {
		return f.before().insight.Summary != f.after().insight.Summary && strings.Contains(f.after().insight.Summary, f.words[1])
	}),

	// logs
	predicate(`overwrites <indexes>`, func(f *facts) bool { return slices.Equal(f.indexes(1), f.overwritten()) }),
	predicate(`deletes <indexes>`, func(f *facts) bool { return slices.Equal(f.indexes(1), f.deleted()) }),
	predicate(`(proposes|accepts) the values of <n> slots again`, func(f *facts) bool {
		slots, ok := f.repeated(f.words[1])
		return ok && len(slots) == int(f.number(2))
	}),
	predicate(`(proposes|accepts) \S+(?: \S+)*? for <index> again`, func(f *facts) bool {
		slots, ok := f.repeated(f.words[1])
		return ok && slices.Equal(slots, f.indexes(2))
	}),
	predicate(`appends <index> to its log`, func(f *facts) bool { return f.before().last+1 == f.number(1) && f.after().last == f.number(1) }),
	predicate(`extends its log to <index>`, func(f *facts) bool { return f.before().last < f.number(1) && f.after().last == f.number(1) }),
	predicate(`stores a snapshot up to <index>`, func(f *facts) bool {
		return f.before().first <= f.number(1) && f.after().first == f.number(1)+1 && f.after().committed >= f.number(1)
	}),
	predicate(`fills the holes? at <indexes>`, func(f *facts) bool {
		return !slices.ContainsFunc(f.indexes(1), func(i uint64) bool {
			return i > f.before().last || f.before().log[i] != logEntry{} || f.after().log[i] == logEntry{}
		})
	}),
	predicate(`(?:marks <index> as (?:committed|chosen)|commits <index>)`, func(f *facts) bool {
		index := f.number(1) + f.number(2)
		return f.before().committed < index && f.after().committed == index
	}),
	predicate(`(advances|lowers) <machine>'s matchIndex to <n>`, func(f *facts) bool {
		before, after := f.progress(f.words[2])
		return after.Match == f.number(3) && after.Match != before.Match && (after.Match > before.Match) == (f.words[1] == "advances")
	}),
	predicate(`decreases <machine>'s nextIndex`, func(f *facts) bool {
		before, after := f.progress(f.words[1])
		return after.Next < before.Next
	}),

	// the short captions of fast playback
	predicate(`starts an election: ([a-z-]+), <term>`, func(f *facts) bool {
		return f.after().role == node.CandidateRole && f.after().roleName == f.words[1] && f.after().term == f.words[2]
	}),
	predicate(`is elected: leader, <term>`, func(f *facts) bool {
		return !f.before().leads() && f.after().leads() && f.after().term == f.words[1]
	}),
	predicate(`votes for <machine>`, func(f *facts) bool {
		isVote := regexp.MustCompile(`^RequestVoteReply.*granted=true|^Promise`).MatchString
		return f.step.machine == f.subject && slices.ContainsFunc(f.step.sent, func(m sentMessage) bool { return m.to == f.words[1] && isVote(m.text) })
	}),
	predicate(`replaces conflicting log entries`, func(f *facts) bool { return len(f.overwritten()) > 0 }),
	predicate(`(?:installs|takes) a snapshot`, func(f *facts) bool { return f.noted("snapshot") }),
	predicate(`sends a snapshot`, func(f *facts) bool { return f.noted("snapshot sent") }),
	predicate(`receives chosen values that it had missed`, func(f *facts) bool { return f.is("delivered") && strings.HasPrefix(f.step.text, "CatchUp") }),
	predicate(`steps down because it cannot reach a quorum`, func(f *facts) bool { return f.is("expired") && f.before().leads() && !f.after().leads() }),
	predicate(`(?:times out without winning the election|detects a split vote)`, func(f *facts) bool {
		return f.noted("raft") && f.before().role == node.CandidateRole
	}),
	predicate(`is preempted by another candidate`, func(f *facts) bool {
		return f.before().role == node.CandidateRole && f.after().role == node.FollowerRole
	}),
	predicate(`fills a hole in the log`, func(f *facts) bool { return f.noted("fills a hole") }),
	predicate(`starts`, func(f *facts) bool { return f.is("started") && !f.before().hasRun }),
}

func (s serverState) displayedRole() string {
	if s.insight.Role != "" {
		return s.insight.Role
	}
	return s.roleName
}

// messages maps each description of a message to a pattern for the message's text, in which $1 and $2
// stand for the description's groups. A description must precede those that match a prefix of it.
var messages = [][2]string{
	{`a request for a vote in term (\d+)`, `RequestVote\(term=$1 `},
	{`a request for a pre-vote in term (\d+)`, `PreVote\(term=$1 `},
	{`a vote for term (\d+)`, `RequestVoteReply\(term=$1 granted=true`},
	{`a rejection of the vote request`, `RequestVoteReply.*granted=false`},
	{`a rejection of the pre-vote request`, `PreVoteReply.*granted=false`},
	{`an acknowledgement up to entry (\d+)`, `AppendEntriesReply.*match=$1\b`},
	{`a chunk of a snapshot`, `InstallSnapshot\(`},
	{`a heartbeat`, `Heartbeat\(|AppendEntries\((?:[^\[]*$|.*entries=\[\])`},
	{`a response to a heartbeat`, `HeartbeatReply`},
	{`a request for a pre-vote on ballot (\d+\.\d+)`, `Prepare\(.*$1`},
	{`a request to prepare (?:ballot )?(\d+\.\d+)`, `Prepare\($1`},
	{`a pre-vote for ballot (\d+\.\d+)`, `Promise\(.*$1`},
	{`a pre-vote`, `PreVoteReply.*granted=true`},
	{`a promise for ballot (\d+\.\d+) with accepted values`, `Promise\($1.*accepted=\[[^\]]`},
	{`a promise for (\d+\.\d+) with the accepted proposal (\d+\.\d+=\w+)`, `Promise\($1, accepted $2`},
	{`a promise for (?:ballot )?(\d+\.\d+)`, `Promise\($1`},
	{`a rejection of (?:ballot )?(\d+\.\d+)`, `(?:Nack|Reject\w*)\($1`},
	{`a proposal for slots (\d+) to (\d+)`, `Accept\(\S+ $1-$2\b`},
	{`a proposal for slot (\d+)`, `Accept\(\S+ $1=`},
	{`an acceptance of slots (\d+) to (\d+)`, `Accepted\(\S+ $1-$2\b`},
	{`an acceptance of slot (\d+)`, `Accepted\(\S+ $1[ )]`},
	{`an acceptance of ((?:\d+\.\d+=)?[A-Z])`, `Accepted\($1`},
	{`a catch-up with chosen values`, `CatchUp\(`},
	{`the proposal (\d+\.\d+=\w+)`, `Accept\($1`},
	{`the value ([A-Z])`, `Accept\($1`},
	{`a query`, `Query`},
	{`the report "accepted (\w+)"`, `Report\($1`},
	{`a rejection`, `AppendEntriesReply.*continue from|Reply`},
	{`the request (?:read )?\S+?`, `Request`},
	{`(?:the response(?: "[^"]*")?|the value "[^"]*"|a redirect to S\d+)`, `Reply`},
	{`([A-Z][A-Za-z]+)`, `$1\b`}, // a message that does not describe itself
}

const entriesPhrase = `entry \d+|entries \d+ to \d+`

func messagePhrases() string {
	phrases := []string{entriesPhrase}
	for _, m := range messages {
		phrases = append(phrases, regexp.MustCompile(`\(([^?])`).ReplaceAllString(strings.ReplaceAll(m[0], "((?:", "(?:(?:"), "(?:$1"))
	}
	return strings.Join(phrases, "|")
}

var patterns = make(map[string]*regexp.Regexp)

func compiled(pattern string) *regexp.Regexp {
	if patterns[pattern] == nil {
		patterns[pattern] = regexp.MustCompile(pattern)
	}
	return patterns[pattern]
}

// describes reports whether a phrase is a true description of a message.
func describes(phrase, text string) bool {
	if first, last := entriesIn(text); first == last && first > 0 {
		return phrase == fmt.Sprint("entry ", first)
	} else if first > 0 {
		return phrase == fmt.Sprintf("entries %d to %d", first, last)
	}
	for _, m := range messages {
		if groups := compiled("^" + m[0] + "$").FindStringSubmatch(phrase); groups != nil {
			pattern := m[1]
			for i, group := range groups[1:] {
				pattern = strings.ReplaceAll(pattern, fmt.Sprint("$", i+1), regexp.QuoteMeta(group))
			}
			return compiled("^(?:" + pattern + ")").MatchString(text)
		}
	}
	return false
}

// entriesIn returns the range of entries in an AppendEntries message, or zeros if there are none.
func entriesIn(text string) (first, last uint64) {
	m := compiled(`^AppendEntries\(.*prev=(\d+)/\d+ entries=\[(.+)\]`).FindStringSubmatch(text)
	if m == nil {
		return 0, 0
	}
	previous, _ := strconv.ParseUint(m[1], 10, 64)
	count := uint64(len(compiled(`(?:^| )\d+:`).FindAllString(m[2], -1)))
	if abbreviated := compiled(`, (\d+) entries$`).FindStringSubmatch(m[2]); abbreviated != nil {
		count, _ = strconv.ParseUint(abbreviated[1], 10, 64)
	}
	return previous + 1, previous + count
}

var subject = regexp.MustCompile(`^(It|[SC]\d+) `)

// check returns an error unless every part of the caption is recognised and true.
func (f facts) check(caption string) error {
	if f.step.isNamedBy(caption) {
		return nil
	}
	if caption == "" {
		return fmt.Errorf("the caption is empty")
	}
	for rest := caption; rest != ""; {
		found, err := f.consume(&rest, sentences)
		if err != nil {
			return err
		}
		if found {
			continue
		}
		m := subject.FindStringSubmatch(rest)
		if m == nil {
			return fmt.Errorf("unrecognised sentence %q", rest)
		}
		if m[1] != "It" {
			f.subject = m[1]
		}
		rest = rest[len(m[0]):]
		for continues := true; continues; {
			if found, err = f.consume(&rest, predicates); err != nil {
				return err
			} else if !found {
				return fmt.Errorf("unrecognised predicate %q", rest)
			}
			continues = rest != "" && f.words[len(f.words)-1] != ". "
		}
	}
	return nil
}

// consume removes the first claim that matches the start of the text, and checks it.
func (f *facts) consume(text *string, claims []claim) (found bool, err error) {
	for _, c := range claims {
		if f.words = c.pattern.FindStringSubmatch(*text); f.words == nil {
			continue
		}
		*text = (*text)[len(f.words[0]):]
		if !c.holds(f) {
			return true, fmt.Errorf("false claim %q", f.words[0])
		}
		return true, nil
	}
	return false, nil
}

// isNamedBy reports whether a caption only names the fault that begins or ends in the step. Without a
// prefix, a name such as "S3 down" would be a claim about a server, which the fault need not make true.
func (s *step) isNamedBy(caption string) bool {
	switch s.kind {
	case "fault ended":
		return caption == "Fault ends: "+s.text+"."
	case "fault began":
		isClaim := compiled(`down|paused|restart|wiped|partition`).MatchString(s.text)
		return caption == "Fault: "+s.text+"." || !isClaim && strings.EqualFold(caption, s.text+".")
	}
	return false
}

// omission returns an error if the caption of a step omits a change of role or the loss of an entry.
func (f facts) omission(caption string) error {
	f.subject = f.step.machine
	isSetUp := slices.Contains([]string{"log", "crash", "find"}, f.step.kind)
	switch {
	case isSetUp || !f.before().up || !f.after().up:
	case len(f.overwritten()) > 0 && !strings.Contains(caption, "overwrites"):
		return fmt.Errorf("it omits that %v are overwritten", f.overwritten())
	case len(f.deleted()) > 0 && !strings.Contains(caption, "deletes"):
		return fmt.Errorf("it omits that %v are deleted", f.deleted())
	case f.before().role != f.after().role && !compiled(`becomes|starts`).MatchString(caption):
		return fmt.Errorf("it omits that %s becomes %s", f.subject, f.after().roleName)
	}
	return nil
}

// omittedFault returns an error if a caption that describes the situation omits a pause or a wipe.
func (f facts) omittedFault(caption string) error {
	for name, s := range f.now.servers {
		if s.paused && !compiled(name+`[^.]*(\.\d)?[^.]* paused`).MatchString(caption) {
			return fmt.Errorf("it omits that %s is paused", name)
		}
		if s.wiped && !compiled(name+`[^.]* wiped`).MatchString(caption) {
			return fmt.Errorf("it omits that the disk of %s is wiped", name)
		}
	}
	return nil
}

package lab

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quorumlab/internal/narrative/narrator"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/scenarios/mqjudge"
	"quorumlab/sim"
)

// claim is a sentence of a timeline, or a clause of one.
type claim struct {
	*runWitness
	at      int
	line    string   // all sentences of the event
	subject string   // machine that the event's first sentence is about (for a clause, its own sentence)
	m       []string // submatches of the pattern
}

func (c claim) now() period { return instant(c.at) }

// placeholders expands the abbreviations in the patterns below.
var placeholders = strings.NewReplacer(
	"<machine>", `([SC]\d+)(?:, the leader,)?`,
	"<machines>", `([SC]\d+(?:(?:, | and )[SC]\d+)*)(?:, the leader,)?`,
	"<position>", `(?:entry|slot) (\d+)`,
	"<entry>", `(nothing|[^()]+? \([^()]+\))`,
	"<term>", `(?: in ((?:term|ballot) [\d.]*\d))?`,
	"<time>", `([\d.]+ [mµ]?s)`,
	"<message>", `(.+?)`,
)

// sentenceClaims contains a check for each form of sentence, without its full stop.
var sentenceClaims = map[string]func(c claim) bool{
	`<machines> (?:crashes|crash|crashes before its disk sync completes|exits: .*)`: func(c claim) bool {
		isLeader := !strings.Contains(c.m[0], "the leader") || c.is(c.at, c.m[1], hasRole(node.LeaderRole))
		return isLeader && eachMachine(c.m[1], func(name string) bool {
			return c.saw(c.now(), sim.Crashed, name, "") || c.saw(c.now(), sim.Exited, name, "")
		})
	},
	`<machines> restarts?( from a snapshot)?(?:: (.*))?`: func(c claim) bool {
		hasSnapshot := c.m[2] == "" || c.was(c.now(), c.m[1], func(s *witnessedCall) bool { return s.status.First > 1 })
		return hasSnapshot && c.hasLost(c.m[1], c.m[3]) && eachMachine(c.m[1], func(name string) bool { return c.saw(c.now(), sim.Started, name, "") })
	},
	`It acknowledges the proposal, having already learned the value in <position>`: func(c claim) bool {
		return c.was(c.now(), c.subject, func(s *witnessedCall) bool { return s.previous.status.Committed >= number(c.m[1]) })
	},
	`(?:Fault|Repair): .*`: func(c claim) bool { return c.saw(c.now(), sim.FaultBegan, "", "") },
	`<machines> (?:is|each claim to be) the leader`: func(c claim) bool {
		return eachMachine(c.m[1], func(name string) bool { return c.is(c.at, name, hasRole(node.LeaderRole)) })
	},
	`<machine> is partitioned from <machines>`:                       func(c claim) bool { return c.isCut(c.at, c.m[1], c.m[2], true) },
	`A network partition separates <machines> from <machines>`:       func(c claim) bool { return c.isCut(c.at, c.m[1], c.m[2], true) },
	`<machine> can send, but receives nothing from <machines>`:       func(c claim) bool { return c.isCut(c.at, c.m[2], c.m[1], false) },
	`<machine> can receive, but its messages don't reach <machines>`: func(c claim) bool { return c.isCut(c.at, c.m[1], c.m[2], false) },
	`<machine> can't reach ([^;]*).*`: func(c claim) bool {
		return eachMachine(c.m[2], func(to string) bool { return c.isCut(c.at, c.m[1], to, true) || c.isCut(c.at, c.m[1], to, false) })
	},
	`The links? (.*) (?:is|are) cut`: func(c claim) bool {
		return c.hasLinks(c.m[1], true, func(cut, listed int) bool { return cut == 2*listed })
	},
	`All links between servers are cut(.*)`: func(c claim) bool {
		n := c.Result.plan.Servers + c.Result.plan.Spares
		return c.hasLinks(c.m[1], false, func(cut, listed int) bool { return cut == n*(n-1)-2*listed })
	},
	`All links between servers are restored`: func(c claim) bool { return c.hasLinks("", true, func(cut, _ int) bool { return cut == 0 }) },
	`Some links are restored`: func(c claim) bool {
		for i := 1; i < len(c.cuts); i++ {
			if c.cuts[i].at == c.at && len(c.cuts[i].links) < len(c.cuts[i-1].links) {
				return true
			}
		}
		return false
	},

	`<machine>(?: has not heard from a leader for <time>, so it)? starts an election`: func(c claim) bool {
		isReplication := func(e sim.Event) bool { return contentOf(e).Heartbeat || contentOf(e).Entries > 0 }
		wasSilent := c.m[2] == "" || !c.saw(period{c.at - parseMilliseconds(c.m[2]) + 2, c.at - 1}, sim.Delivered, c.m[1], "", isReplication)
		return wasSilent && c.saw(c.now(), sim.Expired, c.m[1], "") && c.was(period{c.at, c.end}, c.m[1], hasRole(node.CandidateRole))
	},
	`<machine> starts an election on receiving <message> from <machine>`: func(c claim) bool {
		return c.saw(c.now(), sim.Delivered, c.m[1], c.m[3], describedBy(c.m[2])) && c.was(c.now(), c.m[1], hasRole(node.CandidateRole))
	},
	`The candidate goes down without being elected`: func(c claim) bool {
		later := period{c.at, stamp(c.Result.Length)}
		return c.saw(later, sim.Crashed, c.subject, "") || c.saw(later, sim.Exited, c.subject, "")
	},
	`The candidate has not won when this timeline ends`: func(c claim) bool {
		return !c.was(period{c.at + 1, c.end - 1}, c.subject, hasRole(node.LeaderRole))
	},
	`The candidate is not elected in this attempt`: func(c claim) bool {
		return c.was(period{c.at, stamp(c.Result.Length)}, c.subject, func(s *witnessedCall) bool {
			return s.previous.status.Role == node.CandidateRole && s.status.Role != node.LeaderRole
		})
	},
	`This covers .* between <time> and <time>`: func(c claim) bool {
		return period{parseMilliseconds(c.m[1]), parseMilliseconds(c.m[2])}.contains(c.at)
	},
	`(?:The|In the) (?:election|pre-vote)(?: fails:| fails, although|,) (.*)`: func(c claim) bool {
		return !slices.ContainsFunc(strings.Split(c.m[1], "; "), func(outcome string) bool { return !c.hasOutcome(outcome) })
	},
	`<machine> responds with <message>`: func(c claim) bool {
		return c.saw(period{c.at, c.end}, sim.Sent, c.m[1], c.subject, describedBy(c.m[2]))
	},
	`<machine>'s log (?:is empty|ends at <position>[^,]*), and <machine>'s log (?:is empty|ends at <position>.*)`: func(c claim) bool {
		endsAt := func(server, index string) bool {
			isLast := func(s *witnessedCall) bool { return s.status.Last == number(index) }
			return c.is(c.at, server, isLast) || c.was(period{c.at, c.end}, server, isLast)
		}
		return endsAt(c.m[1], c.m[2]) && endsAt(c.m[3], c.m[4])
	},
	`In that time, the network lost (\d+) messages? from <machine>(?:, and delayed \d+)?`: func(c claim) bool {
		return c.count(period{0, c.at}, sim.Dropped, c.m[2], c.subject, isRandomLoss) >= int(number(c.m[1]))
	},
	`(\d+) messages? from <machine> (?:is|are) still on the way`: func(c claim) bool {
		past := period{0, c.at}
		return c.count(past, sim.Sent, c.m[2], c.subject)-c.count(period{0, c.at - 1}, sim.Dropped, c.m[2], c.subject) >= int(number(c.m[1]))
	},
	`<machine> is still the leader, but has sent it nothing in that time`: func(c claim) bool { return c.is(c.at, c.m[1], hasRole(node.LeaderRole)) },
	`<machine> (?:is elected|becomes the leader)<term>(?:, with (?:a vote|votes|a promise|promises) from <machines>|(, without a|, having received pre-votes, but no) \w+ from any other server)?`: func(c claim) bool {
		wins := func(s *witnessedCall) bool {
			return s.status.Role == node.LeaderRole && narrator.TermOf(s.status) == c.m[2] && (s.previous.status.Role != node.LeaderRole || s.previous.status.Term != s.status.Term)
		}
		isAlone := c.m[4] == "" || !c.saw(c.now(), sim.Delivered, c.m[1], "", grantsVote)
		return isAlone && c.was(c.now(), c.m[1], wins) &&
			eachMachine(c.m[3], func(voter string) bool { return c.saw(period{0, c.at}, sim.Delivered, c.m[1], voter, grantsVote) })
	},
	`<machine> steps down(?: on receiving <message> from <machine>| after hearing nothing from <machines> for <time>)?`: func(c claim) bool {
		stepsDown := func(s *witnessedCall) bool {
			return s.previous.status.Role == node.LeaderRole && s.status.Role != node.LeaderRole
		}
		silence := period{c.at - parseMilliseconds(c.m[5]) + 2, c.at - 1}
		return c.was(c.now(), c.m[1], stepsDown) && (c.m[2] == "" || c.saw(c.now(), sim.Delivered, c.m[1], c.m[3], describedBy(c.m[2]))) &&
			eachMachine(c.m[4], func(peer string) bool { return !c.saw(silence, sim.Delivered, c.m[1], peer) })
	},

	`The value <entry> is in the logs? of (.*)`: func(c claim) bool {
		value, _, _ := strings.Cut(c.m[1], " (")
		return slices.ContainsFunc(compile(`(?:marks|applies) \w+ (\d+)`).FindAllStringSubmatch(c.line, -1), func(decided []string) bool {
			index := number(decided[1])
			return eachMachine(c.m[2], func(name string) bool {
				return c.is(c.at, name, func(s *witnessedCall) bool {
					return index < s.status.First || s.log[index].Term != 0 && standsFor(value, entryDescriber(c.Result.plan.Workload)(s.log[index]))
				})
			})
		})
	},
	`This contradicts <entry>, which <machine> marked as \w+ at <time>`: func(c claim) bool {
		index := number(compile(`<position>`).FindStringSubmatch(c.line)[1])
		return c.was(instant(parseMilliseconds(c.m[3])), c.m[2], func(s *witnessedCall) bool {
			return max(s.status.Committed, s.status.Applied) >= index && c.isEntry(c.m[1], s.log[index])
		})
	},
	`<machine> has learned <entry> in <position>`: func(c claim) bool {
		return c.was(period{0, c.at}, c.m[1], func(s *witnessedCall) bool { return c.hasLearned(s, c.m[3], c.m[2]) })
	},
	`(?:It had promised|Its promise drops below) (ballot [\d.]*\d)`: func(c claim) bool { return c.hasPromised(c.subject, c.m[1]) },
	`<machine> held <entry> in <position>`: func(c claim) bool {
		return c.was(period{0, c.at}, c.m[1], func(s *witnessedCall) bool { return c.isEntry(c.m[2], s.log[number(c.m[3])]) })
	},
	`<machine> (?:holds|itself held) <entry> in <position>`: func(c claim) bool {
		return c.is(c.at, c.m[1], func(s *witnessedCall) bool { return c.isEntry(c.m[2], s.log[number(c.m[3])]) })
	},
	`It was also the leader<term>, and has not restarted since`: func(c claim) bool {
		return c.was(period{0, c.at}, c.subject, func(s *witnessedCall) bool {
			return s.status.Role == node.LeaderRole && narrator.TermOf(s.status) == c.m[1] && !c.saw(period{s.at + 1, c.at}, sim.Started, c.subject, "")
		})
	},
	`<machine> has had no leader for at least <time>, but has not started an election in that time`: func(c claim) bool {
		return !c.was(period{c.at - parseMilliseconds(c.m[2]) + 2, c.at}, c.m[1], hasRole(node.CandidateRole))
	},
	`(C\d+) declares the queue "([^"]*)".*`: func(c claim) bool { return c.saw(c.now(), sim.Sent, c.m[1], "", carries(c.m[2])) },
	`<machine> is already<term>`: func(c claim) bool {
		return c.was(period{0, c.at}, c.m[1], func(s *witnessedCall) bool { return narrator.TermOf(s.status) == c.m[2] })
	},
	`Its election timeout is <time>, but its clock is ahead`: func(c claim) bool {
		return slices.ContainsFunc(c.Result.Faults, func(f sim.Fault) bool { return sim.TraitsOf(f).Affects == sim.PartClock })
	},
	`It needs (\d+) \w+, including its own`: func(c claim) bool { return int(number(c.m[1])) <= c.Result.plan.Servers+c.Result.plan.Spares },
	`<machine> sent it<term>, but <machine> (?:is already|stays|is a proposer)<term>`: func(c claim) bool {
		inTerm := func(term string) func(*witnessedCall) bool {
			return func(s *witnessedCall) bool { return narrator.TermOf(s.status) == term }
		}
		return c.was(period{0, c.at}, c.m[1], inTerm(c.m[2])) && c.was(c.now(), c.m[3], inTerm(c.m[4]))
	},

	`(C\d+) sends .*?(?: to (S\d+))?`: func(c claim) bool {
		return c.saw(period{c.at, c.end}, sim.Sent, c.m[1], c.m[2]) && c.hasOperation(c.m[1], func(o Operation) bool { return stamp(o.Called) == c.at })
	},
	`(C\d+) receives the response (.*?)(?: \(the previous value\))?(?: from (S\d+)(?: \(.*\))?)? after <time>`: func(c claim) bool {
		return c.saw(c.now(), sim.Delivered, c.m[1], c.m[3]) && c.hasOperation(c.m[1], func(o Operation) bool {
			return stamp(o.Ended) == c.at && strings.HasPrefix(o.Answer(), c.m[2]) && isNear(stamp(o.Latency()), parseMilliseconds(c.m[4]))
		})
	},
	`(S\d+) redirects (C\d+) to (S\d+)`: func(c claim) bool {
		return c.saw(c.now(), sim.Sent, c.m[1], c.m[2]) && c.saw(period{c.at, c.end}, sim.Sent, c.m[2], c.m[3])
	},
	`(C\d+) still has no response to .*`: func(c claim) bool {
		return c.hasOperation(c.m[1], func(o Operation) bool {
			return stamp(o.Ended) == c.at && o.Outcome == linearizability.OutcomeUnknown
		})
	},
	`It made (\d+) attempts?: (.*)`: func(c claim) bool {
		return c.count(period{0, c.at}, sim.Sent, c.subject, "") >= int(number(c.m[1])) &&
			eachMachine(regexp.MustCompile(`it to S\d+`).ReplaceAllString(c.m[2], ""), func(server string) bool { return c.saw(period{0, c.at}, sim.Sent, c.subject, server) })
	},
	`It spent (.*)`: func(c claim) bool {
		total := 0
		for _, m := range regexp.MustCompile(`([\d.]+ m?s) (?:on|waiting)`).FindAllStringSubmatch(c.m[1], -1) {
			total += parseMilliseconds(compile(`\.\d ms`).ReplaceAllString(m[1], " ms")) // whole milliseconds
		}
		latency := parseMilliseconds(regexp.MustCompile(`after ([\d.]+ m?s)`).FindStringSubmatch(c.line)[1])
		return latency/3-4 <= total && total <= latency
	},
	`(S\d+), the leader, receives the request(?:, which is stored in <position>)?`: func(c claim) bool {
		return c.is(c.at, c.m[1], hasRole(node.LeaderRole)) && c.saw(c.now(), sim.Delivered, c.m[1], "", describedBy("the request"))
	},
	`At [\d.]+ s, it is still waiting for <position> to be \w+`: func(c claim) bool {
		return c.is(c.end, c.subject, func(s *witnessedCall) bool { return s.status.Committed+1 == number(c.m[1]) })
	},
	`<machine> responds to (C\d+)(?: without waiting for any other server| on receiving <message> from <machine>.*)?`: func(c claim) bool {
		return c.saw(period{c.at, c.end}, sim.Sent, c.m[1], c.m[2]) && (c.m[3] == "" || c.saw(period{0, c.at}, sim.Delivered, c.m[1], c.m[4], describedBy(c.m[3])))
	},
	`It has (?:not applied any of its log|applied its log up to <position>)`: func(c claim) bool {
		return c.was(c.now(), c.subject, func(s *witnessedCall) bool { return cmp.Or(s.status.Applied, s.status.Committed) == number(c.m[1]) })
	},

	`(S\d+) receives a retry of .* from (C\d+)`: func(c claim) bool { return c.saw(c.now(), sim.Delivered, c.m[1], c.m[2]) },
	`(S\d+) receives ([A-Z].*|a duplicate of .*|the request .*)(?: from <machine>|, which <machine> sent at <time>)`: func(c claim) bool {
		return c.saw(c.now(), sim.Delivered, c.m[1], c.m[3]+c.m[4], describedBy(c.m[2]), func(e sim.Event) bool {
			isSame := func(sent sim.Event) bool { return sent.MessageID == e.MessageID }
			return c.m[5] == "" || c.saw(instant(parseMilliseconds(c.m[5])), sim.Sent, c.m[4], c.m[1], isSame)
		})
	},
	`(S\d+) sends <message> to (S\d+), (?:which is down|but .*)`: func(c claim) bool {
		return c.saw(period{c.at, c.end}, sim.Sent, c.m[1], c.m[3], describedBy(c.m[2]), func(e sim.Event) bool {
			return !c.saw(period{c.at, c.end - 1}, sim.Delivered, c.m[3], c.m[1], func(d sim.Event) bool { return d.MessageID == e.MessageID })
		})
	},
	`(?:The [\w ]*timer on )?<machine>(?:'s [\w ]+)? expires`:    func(c claim) bool { return c.saw(c.now(), sim.Expired, c.m[1], "") },
	`<machine> (?:completes a disk sync|fails to sync its disk)`: func(c claim) bool { return c.saw(c.now(), sim.Synced, c.m[1], "") },
	`<machine> starts`: func(c claim) bool { return c.saw(c.now(), sim.Started, c.m[1], "") },

	`<machine> is overloaded: events wait up to <time> in its inbox`: func(c claim) bool {
		return c.was(period{c.at, c.end}, c.m[1], func(s *witnessedCall) bool { return s.inbox > 0 })
	},
	`It spends \d+% of its CPU time on (\d+) (\w+) (\w*).*`: func(c claim) bool {
		return c.m[3] != "messages" || c.count(period{0, c.end}, sim.Delivered, c.subject, "", describedBy(c.m[2])) >= int(number(c.m[1]))
	},
	`<machine> (?:waits|needs) up to <time> for (?:a single disk sync|its disk, where a sync takes .*)`: func(c claim) bool {
		return c.saw(period{c.at, c.at + parseMilliseconds(c.m[2]) + 1}, sim.Synced, c.m[1], "")
	},
	`It requests (\d+) syncs?, and the disk performs them one at a time`: func(c claim) bool {
		return c.count(period{0, stamp(c.Result.Length)}, sim.Synced, c.subject, "") >= int(number(c.m[1]))
	},
	`<machine> saturates its network (?:links|link to <machine>): .*`: func(c claim) bool {
		return eachMachine(c.m[2], func(to string) bool { return c.saw(period{c.at, stamp(c.Result.Length)}, sim.Sent, c.m[1], to) })
	},
	`(\w+) messages make up \d+% of the data`: func(c claim) bool { return c.saw(period{0, c.end}, sim.Sent, c.subject, "", describedBy(c.m[1])) },
	`The network loses <message> from <machine> to <machine>(?:, because .*)?`: func(c claim) bool {
		return c.saw(period{c.at, stamp(c.Result.Length)}, sim.Dropped, c.m[2], c.m[3], describedBy(c.m[1]), isRandomLoss)
	},
	`Until [\d.]+ s, the network loses (\d+) (\w+).*`: func(c claim) bool {
		return c.count(period{c.at, stamp(c.Result.Length)}, sim.Dropped, "", "", describedBy(c.m[2]), isRandomLoss) >= int(number(c.m[1]))
	},
	`Until [\d.]+ s, <machine> sends (\d+) (\w+) messages to <machines>(?: \(counting only .*\))?(?:, of which the network drops \d+)?`: func(c claim) bool {
		return c.count(period{c.at, stamp(c.Result.Length)}, sim.Sent, c.m[1], "", describedBy(c.m[3])) >= int(number(c.m[2]))
	},
	`The last, to <machine>, is <message>`: func(c claim) bool {
		return c.saw(period{c.at, c.end}, sim.Sent, c.subject, c.m[1], describedBy(c.m[2]))
	},

	`(C\d+) (?:publishes|has no confirmation, so it resends) "(.*)" to (S\d+).*`: func(c claim) bool {
		return c.saw(c.now(), sim.Sent, c.m[1], c.m[3], carries(c.m[2]))
	},
	`(S\d+) (?:confirms|rejects) "([^"]*)".*`: func(c claim) bool {
		return c.saw(c.now(), sim.Sent, c.m[1], "") && c.saw(period{0, c.at}, sim.Sent, "", "", carries(c.m[2]))
	},
	`(S\d+) delivers "([^"]*)" to (C\d+) .*`:   func(c claim) bool { return c.saw(c.now(), sim.Sent, c.m[1], c.m[3], carries(c.m[2])) },
	`(C\d+) fetches "([^"]*)" from (S\d+), .*`: func(c claim) bool { return c.saw(c.now(), sim.Sent, c.m[3], c.m[1], carries(c.m[2])) },
	`(C\d+) (?:acknowledges|returns|rejects|extends its lease on|commits offset) .*?(?:, (?:and|but) (S\d+) \w+ that at <time>.*|, but no server responds)`: func(c claim) bool {
		return c.saw(c.now(), sim.Sent, c.m[1], "") && (c.m[2] == "" || c.saw(instant(parseMilliseconds(c.m[3])), sim.Sent, c.m[2], c.m[1]))
	},
	`(C\d+)'s lease on "([^"]*)" \(attempt \d+\) (?:reaches its deadline|expires)`: func(c claim) bool {
		return c.saw(period{0, c.at - 1}, sim.Sent, "", c.m[1], carries(c.m[2]))
	},
	`The queue "[^"]*" is full, so "([^"]*)" waits <time> for space`: func(c claim) bool {
		return c.hasTrace(c.m[1], func(t mqjudge.Trace) bool { return stamp(t.Confirmed-t.Sent)+1 >= parseMilliseconds(c.m[2]) })
	},
	`C\d+ creates "([^"]*)", which waits <time> behind earlier messages`: func(c claim) bool {
		return c.hasTrace(c.m[1], func(t mqjudge.Trace) bool { return isNear(stamp(t.Sent), c.at+parseMilliseconds(c.m[2])) })
	},
	`The queue "[^"]*" removes "([^"]*)"`: func(c claim) bool {
		return c.hasTrace(c.m[1], func(t mqjudge.Trace) bool { return stamp(t.Removed) == c.at })
	},
}

// effectClaims contains a check for each verb phrase that describes the effect of a handler call. Each
// check receives a call on the server that the sentence is about. A verb may be singular or plural.
var effectClaims = map[string]func(c claim, s *witnessedCall) bool{
	`appends? <position> to (?:its log|their logs): <entry>`: func(c claim, s *witnessedCall) bool { return c.changes(s, c.m[1], "nothing", c.m[2]) },
	`stores? <entry> in <position>`:                          func(c claim, s *witnessedCall) bool { return c.changes(s, c.m[2], "nothing", c.m[1]) },
	`learns? <entry> for <position>`:                         func(c claim, s *witnessedCall) bool { return c.hasLearned(s, c.m[2], c.m[1]) },
	`overwrites? <entry> in <position> with <entry>`: func(c claim, s *witnessedCall) bool {
		return c.changes(s, c.m[2], c.m[1], c.m[3]) && !keepsValue(s, number(c.m[2]))
	},
	`(?:(?:proposes?|accepts?) the same value in <position> again|replaces? <position> with the same command from another term): <entry>`: func(c claim, s *witnessedCall) bool {
		index := number(c.m[1] + c.m[2])
		return keepsValue(s, index) && s.log[index].Term != s.previous.log[index].Term && c.isEntry(c.m[3], s.log[index])
	},
	`truncates? (?:its log|their logs) from <position>`: func(c claim, s *witnessedCall) bool {
		return s.status.Last+1 == number(c.m[1]) && s.previous.status.Last > s.status.Last
	},
	`marks? <position> as (?:committed|chosen)<term>`: func(c claim, s *witnessedCall) bool {
		return s.previous.status.Committed < number(c.m[1]) && number(c.m[1]) <= s.status.Committed
	},
	`applies <position>`: func(c claim, s *witnessedCall) bool {
		return s.previous.status.Applied < number(c.m[1]) && number(c.m[1]) <= s.status.Applied
	},
	`becomes ([\w-]+(?: [a-hj-z]\w+)?)<term>`: func(c claim, s *witnessedCall) bool {
		return strings.HasPrefix(c.m[1], narrator.RoleOf(s.status)) && narrator.RoleOf(s.previous.status) != narrator.RoleOf(s.status)
	},
	`moves to ((?:term|ballot) [\d.]*\d)`: func(c claim, s *witnessedCall) bool {
		return narrator.TermOf(s.status) == c.m[1] && s.previous.status.Term != s.status.Term
	},
	`(?:installs? a snapshot|takes? a snapshot, and discards? (?:its log|their logs)) up to <position>`: func(c claim, s *witnessedCall) bool {
		return s.status.First == number(c.m[1])+1 && s.previous.status.First != s.status.First
	},
	`votes? for (S\d+)<term>`: func(c claim, s *witnessedCall) bool {
		return c.saw(period{s.at, c.end}, sim.Sent, s.server, c.m[1], grantsVote) && narrator.TermOf(s.status) == c.m[2]
	},
	`sends? (a response|\w+\(.*\)) to ([SC]\d+)`: func(c claim, s *witnessedCall) bool {
		return c.saw(period{s.at, c.end}, sim.Sent, s.server, c.m[2], describedBy(c.m[1]))
	},
	`responds before its disk sync completes`: func(c claim, s *witnessedCall) bool { return c.saw(period{s.at, c.end}, sim.Sent, s.server, "") },
}

// changes reports whether a call changes a log entry from one description to another.
func (c claim) changes(s *witnessedCall, index, from, to string) bool {
	return c.isEntry(from, s.previous.log[number(index)]) && c.isEntry(to, s.log[number(index)])
}

// hasLearned reports whether a server treats an entry as chosen after a call.
func (c claim) hasLearned(s *witnessedCall, index, entry string) bool {
	return number(index) <= max(s.status.Committed, s.status.Applied) && c.isEntry(entry, s.log[number(index)])
}

// hasPromised reports whether a server has sent a promise for the named ballot.
func (c claim) hasPromised(server, ballot string) bool {
	past := period{0, c.at}
	return c.saw(past, sim.Sent, server, "", func(e sim.Event) bool {
		promiser, ok := e.Message.(node.Promiser)
		return ok && c.was(past, server, func(s *witnessedCall) bool {
			return s.status.Term == promiser.Promises().Ballot && narrator.TermOf(s.status) == ballot
		})
	})
}

func keepsValue(s *witnessedCall, index uint64) bool {
	return s.log[index].Command == s.previous.log[index].Command && s.log[index].Name == s.previous.log[index].Name
}

// hasLost reports whether a restart caused the data loss that text describes.
func (c claim) hasLost(server, text string) bool {
	has := func(pattern string, holds func(m []string, s *witnessedCall) bool) bool {
		m := compile(pattern).FindStringSubmatch(text)
		return m == nil || c.was(c.now(), server, func(s *witnessedCall) bool { return holds(m, s) })
	}
	return has(`it has lost <entry> in <position>`, func(m []string, s *witnessedCall) bool { return c.changes(s, m[2], m[1], "nothing") }) &&
		has(`<position> has changed from <entry> to <entry>`, func(m []string, s *witnessedCall) bool { return c.changes(s, m[1], m[2], m[3]) }) &&
		has(`forgotten its promise for (ballot [\d.]*\d)`, func(m []string, _ *witnessedCall) bool { return c.hasPromised(server, m[1]) }) &&
		has(`it has reverted`, func(_ []string, s *witnessedCall) bool { return s.status.Term < s.previous.status.Term }) &&
		has(`now ends at <position> instead of (\d+)`, func(m []string, s *witnessedCall) bool {
			return s.status.Last == number(m[1]) && s.previous.status.Last == number(m[2])
		})
}

// hasLinks reports whether the listed links, such as "S1–S2", are cut or working as specified, and
// whether the fits function accepts the total number of cut one-way links.
func (c claim) hasLinks(list string, areCut bool, fits func(cut, listed int) bool) bool {
	pairs := regexp.MustCompile(`(S\d+)–(S\d+)`).FindAllStringSubmatch(list, -1)
	return slices.ContainsFunc(c.cuts, func(cut witnessedCut) bool {
		isWrong := func(pair []string) bool { return cut.links[pair[1]+">"+pair[2]] != areCut }
		return cut.at == c.at && fits(len(cut.links), len(pairs)) && !slices.ContainsFunc(pairs, isWrong)
	})
}

// hasOutcome checks one clause about a failed election, such as "S1 and S2 are down".
func (c claim) hasOutcome(clause string) bool {
	m := compile(`^<machines> (.*)`).FindStringSubmatch(clause)
	candidate, later := c.subject, period{c.at, stamp(c.Result.Length)}
	return eachMachine(m[1], func(voter string) bool {
		isDropped := func(matches func(sim.Event) bool) bool {
			return c.saw(later, sim.Dropped, candidate, voter, isCandidacy, matches)
		}
		switch outcome, reason, _ := strings.Cut(strings.NewReplacer(" shortly ", " because ", " while ", " because ").Replace(m[2]), " because "); {
		case strings.Contains(outcome, "unanswered before"):
			return c.saw(later, sim.Crashed, voter, "") || c.saw(later, sim.Exited, voter, "")
		case strings.HasSuffix(outcome, "paused"):
			return slices.ContainsFunc(c.Result.Faults, func(f sim.Fault) bool { return strings.Contains(f.String(), "pause") })
		case strings.HasSuffix(outcome, "down"):
			return isDropped(isDroppedFor(sim.MachineDown))
		case strings.Contains(outcome, "partitioned"):
			return isDropped(isDroppedFor(sim.Cut))
		case strings.HasPrefix(outcome, "never receive"):
			hasMixedReasons := isDropped(isDroppedFor(sim.Cut)) && isDropped(isDroppedFor(sim.MachineDown))
			return isDropped(isRandomLoss) || hasMixedReasons
		case strings.HasPrefix(outcome, "support"):
			return c.saw(later, sim.Sent, voter, candidate, isSupport)
		case strings.HasPrefix(outcome, "reject") && !c.saw(later, sim.Sent, voter, candidate, isRefusal):
			return false
		case strings.HasSuffix(outcome, "in time"):
			return c.saw(later, sim.Sent, candidate, voter, isCandidacy)
		default:
			return c.saw(later, sim.Delivered, voter, candidate, isCandidacy, func(e sim.Event) bool { return c.hasReason(voter, stamp(e.At), reason) })
		}
	})
}

// hasReason reports whether a voter's state at a time matches its reason for withholding a vote.
func (c claim) hasReason(voter string, at int, reason string) bool {
	return c.is(at, voter, func(v *witnessedCall) bool {
		switch {
		case strings.Contains(reason, "out of date"):
			return c.is(c.at, c.subject, func(s *witnessedCall) bool {
				own, other := v.log[v.status.Last], s.log[s.status.Last]
				return v.status.Last > s.status.Last || own.Term > other.Term
			})
		case strings.Contains(reason, "just started"), strings.Contains(reason, "after restarting"):
			return c.saw(period{at - 1000, at}, sim.Started, voter, "")
		case strings.Contains(reason, "recently heard"):
			return c.saw(period{at - 1000, at}, sim.Delivered, voter, "", func(e sim.Event) bool { return contentOf(e).Heartbeat || contentOf(e).Entries > 0 })
		case strings.Contains(reason, "stepped down"):
			return c.was(period{at - 1000, at}, voter, hasRole(node.LeaderRole))
		case strings.Contains(reason, "competing ballot"), strings.Contains(reason, "voted in this term"):
			return v.status.Term > 0
		case strings.Contains(reason, "a higher"):
			return c.is(c.at, c.subject, func(s *witnessedCall) bool { return v.status.Term > s.status.Term })
		case strings.Contains(reason, "already voted"):
			return c.saw(period{0, c.end}, sim.Sent, voter, machineNames.FindString(reason), grantsVote)
		case strings.Contains(reason, "candidate"):
			return v.status.Role == node.CandidateRole
		case strings.Contains(reason, "after hearing"):
			return c.saw(period{at - 1000, at}, sim.Delivered, voter, machineNames.FindString(reason))
		}
		return reason == "" || v.status.Role == node.LeaderRole
	})
}

func (c claim) hasOperation(client string, matches func(Operation) bool) bool {
	return slices.ContainsFunc(c.Result.Operations, func(o Operation) bool { return sim.Name(workload.ClientID(o.Machine)) == client && matches(o) })
}

func (c claim) hasTrace(body string, matches func(mqjudge.Trace) bool) bool {
	return slices.ContainsFunc(reporterOf(c.Result).traces(), func(t mqjudge.Trace) bool { return t.Value == body && matches(t) })
}

// carries returns a function that reports whether an event's message contains a message body.
func carries(body string) func(sim.Event) bool {
	literal := strings.TrimSuffix(strings.TrimPrefix(fmt.Sprintf("%#v", []byte(body)), "[]byte{"), "}")
	return func(e sim.Event) bool { return strings.Contains(fmt.Sprintf("%#v", e.Message), literal) }
}

func isNear(a, b int) bool { return a-2 <= b && b <= a+2 }

var compiled = make(map[string]*regexp.Regexp)

func compile(pattern string) *regexp.Regexp {
	if compiled[pattern] == nil {
		compiled[pattern] = regexp.MustCompile(placeholders.Replace(pattern))
	}
	return compiled[pattern]
}

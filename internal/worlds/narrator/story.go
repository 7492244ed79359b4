package narrator

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// Story is the timeline of the events that led to a failure.
type Story struct {
	Lines []string // Lines lists the events in order, each prefixed with its time. Continuation lines are indented instead.
	// Logs is a table of the servers' logs at the time of the failure, preceded by a heading line.
	// It is empty if the logs are irrelevant or unknown.
	Logs string
	// LastStep describes the handler call that violated an invariant, and repeats the end of Lines.
	// It is empty unless [Case.IsStep] is set.
	LastStep string
	// Lacks names the methods that the servers should implement to get a more detailed timeline. It
	// is empty if none are missing.
	Lacks     string
	HasLeader bool // whether any server was elected leader
	IsCut     bool // whether any link between servers is down at the end of the timeline
}

// maxItems limits the length of the timeline, so that a report fits on one screen.
const maxItems = 14

// Tell returns the timeline. It must be called only after the run has ended.
func (n *Narrator) Tell() Story {
	n.keepServers()
	var index uint64
	if n.Topic == Safety && len(n.servers) > 0 {
		index = n.entryConcerned()
	}
	chosen := n.choose(index)
	if n.IsStep && n.last != nil { // if the last step is a restart, it is described below
		chosen = slices.DeleteFunc(slices.Clone(chosen), func(m *item) bool { return m == n.last.restart })
	}
	items := n.withoutRepetitions(n.withRequests(append(n.joined(chosen), n.notes...)))
	items, omitted := n.limited(withCauses(items))
	story := Story{Logs: n.formatLogs(index), Lacks: n.missingMethods(), IsCut: len(n.cut) > 0}
	story.HasLeader = slices.ContainsFunc(n.items, func(m *item) bool { return m.kind == Election })
	if n.IsStep && n.last != nil {
		story.LastStep = n.describeStep(n.last)
		items = append(items, &item{at: n.last.cause.At, kind: violatingStep, text: story.LastStep})
	}
	if omitted > 0 {
		story.Lines = append(story.Lines, fmt.Sprintf("(%s omitted.)", names.Count(omitted, "other event")))
	}
	for _, m := range items {
		first, rest, continues := strings.Cut(n.sentence(m), "\n")
		story.Lines = append(story.Lines, Line(m.at, first))
		if continues {
			story.Lines = append(story.Lines, strings.Repeat(" ", len(Line(m.at, "")))+rest)
		}
	}
	return story
}

// choose returns the items that may be relevant to the failure. The index identifies the log entry
// involved, if any.
func (n *Narrator) choose(index uint64) (chosen []*item) {
	items := n.items
	if n.Topic != Safety {
		items = withoutStart(items)
	}
	for _, m := range items {
		if n.matters(m, index) {
			chosen = append(chosen, m)
		}
		if m.at > n.At && m.kind == Election && len(n.Requests) == 0 {
			break // this election ends the outage
		}
	}
	return chosen
}

// withoutStart omits the initial election if it completed before the first fault.
func withoutStart(items []*item) []*item {
	elected := slices.IndexFunc(items, func(m *item) bool { return m.kind == Election })
	fault := slices.IndexFunc(items, func(m *item) bool { return m.kind == Fault || m.kind == Crash })
	if elected < 0 || fault < elected {
		return items
	}
	return items[elected+1:]
}

func (n *Narrator) matters(m *item, index uint64) bool {
	inViolatingStep := n.IsStep && n.last != nil && m.server == n.last.cause.Machine && m.at == n.last.cause.At
	switch m.kind {
	case storing, Commit:
		return m.index == index && (!inViolatingStep || m.kind == Commit)
	case Vote: // include only the votes from the term in which the invariant was violated
		return n.IsStep && n.last != nil && m.term == n.last.after.Term && index == 0 && !inViolatingStep
	case Candidacy, loss:
		return n.Topic != Safety
	case stepDown:
		return !inViolatingStep
	}
	return true
}

func inOrder(a, b *item) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.event, b.event)) }

// joined merges simultaneous items in which different machines do the same thing into a single
// sentence.
func (n *Narrator) joined(items []*item) (all []*item) {
	for len(items) > 0 {
		first := items[0]
		machines := []node.ID{first.server}
		for _, m := range items[1:] {
			if first.plural == "" || m.plural != first.plural || m.at != first.at {
				break
			}
			machines = append(machines, m.server)
		}
		if len(machines) > 1 {
			first.text = fmt.Sprintf("%s %s.", n.list(machines), first.plural)
		}
		all = append(all, first)
		items = items[len(machines):]
	}
	return all
}

// withRequests adds the invocations and responses of the client requests involved in the failure,
// and sorts the items by time.
func (n *Narrator) withRequests(items []*item) []*item {
	for _, r := range n.Requests {
		called, ended := n.itemsOf(r)
		items = append(items, called, ended)
	}
	slices.SortStableFunc(items, inOrder)
	return items
}

// withoutRepetitions collapses the middle of a long series of failed elections into a single
// summary item.
func (n *Narrator) withoutRepetitions(items []*item) (kept []*item) {
	const shown = 2
	for len(items) > 0 {
		end := slices.IndexFunc(items, func(m *item) bool { return m.kind != Candidacy && m.kind != loss })
		if end < 0 {
			end = len(items)
		}
		series := items[:max(end, 1)]
		items = items[len(series):]
		candidacies := slices.DeleteFunc(slices.Clone(series), func(m *item) bool { return m.kind != Candidacy })
		if len(candidacies) <= shown+2 {
			kept = append(kept, series...)
			continue
		}
		between := candidacies[shown : len(candidacies)-1]
		var candidates []node.ID
		for _, m := range between {
			candidates = withServer(candidates, m.server)
		}
		text := fmt.Sprintf("%s %s %d more elections", n.list(candidates), byNumber(candidates, "starts", "start"), len(between))
		kept = append(kept, candidacies[:shown]...)
		kept = append(kept, &item{at: between[0].at, event: between[0].event, kind: Candidacy, text: text, ballot: new(election)}, candidacies[len(candidacies)-1])
	}
	return kept
}

// withCauses adds to the timeline the delayed messages that caused the given items, and sorts the
// result by time.
func withCauses(items []*item) (all []*item) {
	for _, m := range items {
		if m.cause != nil && !slices.Contains(all, m.cause) {
			all = append(all, m.cause)
		}
		all = append(all, m)
	}
	slices.SortStableFunc(all, inOrder)
	return all
}

// limited reduces the timeline to maxItems by omitting the least important items, oldest first. It
// also returns the number omitted.
func (n *Narrator) limited(items []*item) (kept []*item, omitted int) {
	// the line for the handler call that violated the invariant already mentions the delayed
	// message that triggered it
	if n.IsStep && n.last != nil {
		items = slices.DeleteFunc(items, func(m *item) bool { return m == n.last.late })
	}
	omitted = max(0, len(items)-maxItems)
	ranked := slices.SortedStableFunc(slices.Values(items), func(a, b *item) int { return cmp.Compare(n.importance(a), n.importance(b)) })
	isKept := make(map[*item]bool)
	for _, m := range ranked[omitted:] {
		isKept[m] = true
	}
	return slices.DeleteFunc(items, func(m *item) bool { return !isKept[m] }), omitted
}

func (n *Narrator) importance(m *item) int {
	switch m.kind {
	case call, response:
		return 4
	case storing, Commit, Note:
		return 3
	case Fault, Crash, Restart:
		if n.Topic != Safety {
			return 3
		}
		return 2
	case Election, Vote:
		return 2
	case Candidacy, lateness:
		return 1
	}
	return 0
}

// sentence returns the final text of an item. For a candidacy, it adds the outcome, which was not
// known when the item was created.
func (n *Narrator) sentence(m *item) string {
	switch b := m.ballot; {
	case b == nil:
		return m.text
	case b.won || len(b.rejecters) == 0:
		return m.text + "."
	default:
		return fmt.Sprintf("%s. %s %s.", m.text, n.list(b.rejecters), byNumber(b.rejecters, "rejects its request", "reject its request"))
	}
}

func (n *Narrator) formatLogs(index uint64) string {
	hasEntries := slices.ContainsFunc(n.atFailure, func(s server) bool { return s.hasLog && s.status.Last > 0 })
	if n.Topic == Waiting || !hasEntries {
		return ""
	}
	return fmt.Sprintf("Logs at %s (* = committed):\n%s", clock(n.At), n.describeLogs(index))
}

func (n *Narrator) missingMethods() string {
	some := func(has func(*server) bool) bool { return slices.ContainsFunc(n.servers, has) }
	switch {
	case !some(func(s *server) bool { return s.hasStatus }) && n.Topic == Waiting:
		return "the Status method"
	case !some(func(s *server) bool { return s.hasStatus }):
		return "the Status and LogEntry methods"
	case !some(func(s *server) bool { return s.hasLog }) && n.Topic != Waiting:
		return "the LogEntry method"
	}
	return ""
}

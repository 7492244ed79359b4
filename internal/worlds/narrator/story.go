package narrator

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// Story is how a failure came about.
type Story struct {
	Lines []string // in order, each with its time; a long sentence goes on in a line without one
	Logs  string   // of the servers at the failure, with a heading; empty if they don't matter or are unknown
	// LastStep is the call that has broken a rule, as the last Lines tell it. It is empty unless [Case.IsStep].
	LastStep string
	// Lacks names the methods that the servers would need for a better story, or is empty.
	Lacks     string
	HasLeader bool // some server was elected
	IsCut     bool // at its end, a link between two servers doesn't work
}

// mostMoments keeps a report on one screen.
const mostMoments = 14

// Tell returns the story. The run must have ended.
func (n *Narrator) Tell() Story {
	n.keepServers()
	var index uint64
	if n.Topic == Safety && len(n.servers) > 0 {
		index = n.entryConcerned()
	}
	moments := n.withoutRepetitions(n.withRequests(append(n.joined(n.choose(index)), n.notes...)))
	moments, leftOut := n.limited(withCauses(moments))
	story := Story{Logs: n.tellLogs(index), Lacks: n.lackingMethods(), IsCut: len(n.cut) > 0}
	story.HasLeader = slices.ContainsFunc(n.moments, func(m *moment) bool { return m.kind == Election })
	if n.IsStep && n.last != nil {
		story.LastStep = n.describeStep(n.last)
		moments = append(moments, &moment{at: n.last.cause.At, kind: wrongStep, text: story.LastStep})
	}
	if leftOut > 0 {
		story.Lines = append(story.Lines, fmt.Sprintf("(%s left out.)", names.Count(leftOut, "other event")))
	}
	for _, m := range moments {
		first, rest, goesOn := strings.Cut(n.sentence(m), "\n")
		story.Lines = append(story.Lines, Line(m.at, first))
		if goesOn {
			story.Lines = append(story.Lines, strings.Repeat(" ", len(Line(m.at, "")))+rest)
		}
	}
	return story
}

// choose returns the moments that can matter for the failure.
func (n *Narrator) choose(index uint64) (chosen []*moment) {
	moments := n.moments
	if n.Topic != Safety {
		moments = withoutStart(moments)
	}
	for _, m := range moments {
		if n.matters(m, index) {
			chosen = append(chosen, m)
		}
		if m.at > n.At && m.kind == Election && len(n.Requests) == 0 {
			break // that ends the wait
		}
	}
	return chosen
}

// withoutStart leaves out the first election if it was over before any fault.
func withoutStart(moments []*moment) []*moment {
	elected := slices.IndexFunc(moments, func(m *moment) bool { return m.kind == Election })
	fault := slices.IndexFunc(moments, func(m *moment) bool { return m.kind == Fault || m.kind == Crash })
	if elected < 0 || fault < elected {
		return moments
	}
	return moments[elected+1:]
}

func (n *Narrator) matters(m *moment, index uint64) bool {
	inWrongStep := n.IsStep && n.last != nil && m.server == n.last.cause.Machine && m.at == n.last.cause.At
	switch m.kind {
	case storing, Commit:
		return m.index == index && (!inWrongStep || m.kind == Commit)
	case Vote: // those of an election that the wrong step belongs to
		return n.IsStep && n.last != nil && m.term == n.last.after.Term && index == 0 && !inWrongStep
	case Candidacy, loss:
		return n.Topic != Safety
	case abdication:
		return !inWrongStep
	}
	return true
}

func inOrder(a, b *moment) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.event, b.event)) }

// joined makes one sentence of machines that do the same at the same time.
func (n *Narrator) joined(moments []*moment) (all []*moment) {
	for len(moments) > 0 {
		first := moments[0]
		machines := []node.ID{first.server}
		for _, m := range moments[1:] {
			if first.plural == "" || m.plural != first.plural || m.at != first.at {
				break
			}
			machines = append(machines, m.server)
		}
		if len(machines) > 1 {
			first.text = fmt.Sprintf("%s %s.", n.list(machines), first.plural)
		}
		all = append(all, first)
		moments = moments[len(machines):]
	}
	return all
}

// withRequests adds the calls and the answers.
func (n *Narrator) withRequests(moments []*moment) []*moment {
	for _, r := range n.Requests {
		called, ended := n.momentsOf(r)
		moments = append(moments, called, ended)
	}
	slices.SortStableFunc(moments, inOrder)
	return moments
}

// withoutRepetitions counts a long series of failed elections.
func (n *Narrator) withoutRepetitions(moments []*moment) (kept []*moment) {
	const told = 2
	for len(moments) > 0 {
		end := slices.IndexFunc(moments, func(m *moment) bool { return m.kind != Candidacy && m.kind != loss })
		if end < 0 {
			end = len(moments)
		}
		series := moments[:max(end, 1)]
		moments = moments[len(series):]
		candidacies := slices.DeleteFunc(slices.Clone(series), func(m *moment) bool { return m.kind != Candidacy })
		if len(candidacies) <= told+2 {
			kept = append(kept, series...)
			continue
		}
		between := candidacies[told : len(candidacies)-1]
		var candidates []node.ID
		for _, m := range between {
			candidates = withServer(candidates, m.server)
		}
		text := fmt.Sprintf("%s %s for election %d more times", n.list(candidates), byNumber(candidates, "runs", "run"), len(between))
		kept = append(kept, candidacies[:told]...)
		kept = append(kept, &moment{at: between[0].at, event: between[0].event, kind: Candidacy, text: text, ballot: new(election)}, candidacies[len(candidacies)-1])
	}
	return kept
}

// withCauses puts each late message before the first moment that it has led to.
func withCauses(moments []*moment) (all []*moment) {
	for _, m := range moments {
		if m.cause != nil && !slices.Contains(all, m.cause) {
			all = append(all, m.cause)
		}
		all = append(all, m)
	}
	slices.SortStableFunc(all, inOrder)
	return all
}

// limited leaves out the least important moments, and among equal ones the oldest.
func (n *Narrator) limited(moments []*moment) (kept []*moment, leftOut int) {
	if n.IsStep && n.last != nil { // the step itself names its late message
		moments = slices.DeleteFunc(moments, func(m *moment) bool { return m == n.last.late })
	}
	leftOut = max(0, len(moments)-mostMoments)
	ranked := slices.SortedStableFunc(slices.Values(moments), func(a, b *moment) int { return cmp.Compare(n.importance(a), n.importance(b)) })
	isKept := make(map[*moment]bool)
	for _, m := range ranked[leftOut:] {
		isKept[m] = true
	}
	return slices.DeleteFunc(moments, func(m *moment) bool { return !isKept[m] }), leftOut
}

func (n *Narrator) importance(m *moment) int {
	switch m.kind {
	case call, answer:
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

// sentence completes that of a candidacy, whose outcome is known only now.
func (n *Narrator) sentence(m *moment) string {
	switch b := m.ballot; {
	case b == nil:
		return m.text
	case b.won || len(b.refusers) == 0:
		return m.text + "."
	default:
		return fmt.Sprintf("%s. %s %s.", m.text, n.list(b.refusers), byNumber(b.refusers, "refuses", "refuse"))
	}
}

func (n *Narrator) tellLogs(index uint64) string {
	hasEntries := slices.ContainsFunc(n.atFailure, func(s server) bool { return s.hasLog && s.status.Last > 0 })
	if n.Topic == Waiting || !hasEntries {
		return ""
	}
	return fmt.Sprintf("The logs at %s, with * for committed:\n%s", clock(n.At), n.describeLogs(index))
}

func (n *Narrator) lackingMethods() string {
	some := func(has func(*server) bool) bool { return slices.ContainsFunc(n.servers, has) }
	switch {
	case !some(func(s *server) bool { return s.hasStatus }) && n.Topic == Waiting:
		return "the method Status"
	case !some(func(s *server) bool { return s.hasStatus }):
		return "the methods Status and LogEntry"
	case !some(func(s *server) bool { return s.hasLog }) && n.Topic != Waiting:
		return "the method LogEntry"
	}
	return ""
}

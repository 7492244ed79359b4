package lab

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode"

	"quorumlab/internal/text/names"
	"quorumlab/internal/worlds/narrator"
	"quorumlab/lab/internal/swarm"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

// Account is the report of a failure: what is wrong, the few events that led to it, the servers' logs if they matter,
// and a command to watch the run. [Result.Details] has the rest. It is empty for a run without a violation.
func (r *Result) Account() string {
	if r.Violation == "" {
		return ""
	}
	a := r.account()
	a.where = fmt.Sprintf("In seed %d:", r.Seed)
	return a.String()
}

// account is the report of a failure. Each kind of failure has this form, wherever it is printed.
type account struct {
	what    string // is wrong, in one sentence; further lines may add to it
	where   string // how many seeds fail, and which run the story is of
	story   narrator.Story
	facts   []string // that other runs or checks have shown
	command string
}

func (a account) String() string {
	paragraphs := []string{strings.TrimSpace(a.what + "\n" + a.where)}
	if len(a.story.Lines) > 0 {
		paragraphs = append(paragraphs, indent(strings.Join(a.story.Lines, "\n")))
	}
	if heading, table, found := strings.Cut(a.story.Logs, "\n"); found {
		paragraphs = append(paragraphs, heading+"\n"+indent(table))
	}
	last := append(slices.Clip(a.facts), "To watch it: "+a.command)
	return visible(strings.Join(append(paragraphs, strings.Join(last, "\n")), "\n\n"))
}

// account repeats a run that has failed, and tells it.
func (r *Result) account() account {
	a := account{command: cmp.Or(r.Scenario.command, r.PlayCommand(), r.Command())}
	more := r.moreOfViolation()
	if (r.violationHasMessageTimeline() || r.followsMessages()) && len(more) > 0 {
		a.what = r.headline()
		a.story.Lines = unindented(more)
	} else {
		a.what = strings.Join(append([]string{r.headline()}, abridged(unindented(more))...), "\n")
		a.story.Lines = r.suspectTimeline()
	}
	if r.followsMessages() { // its reader has written some programs, and knows nothing of the broker's servers
		a.facts = append(a.facts, "The faults:\n"+indent(cmp.Or(strings.Join(r.describeFaults(), "\n"), "none")))
	} else if a.story.Lines == nil {
		a.story = r.story()
	}
	a.facts = slices.DeleteFunc(append(a.facts, r.facts(a.story)...), func(fact string) bool { return fact == "" })
	return a
}

// hasCustomTimeline reports whether the story is that of a message, and not of the servers.
func (r *Result) hasCustomTimeline() bool { return r.blamesHandler() || r.followsMessages() }

// headline says in one sentence what is wrong.
func (r *Result) headline() string {
	first, _, _ := strings.Cut(r.withoutLocation(), "\n")
	if r.Report.Verdict == linearizability.VerdictViolation && r.Failure.Invariant == linearizable {
		first = cmp.Or(r.describeWrongResponse(), first)
	}
	if r.Failure.Invariant == "panic" && !strings.Contains(first, "panic") {
		first = "panic: " + first
	}
	if name := r.Failure.Invariant; name != "" && strings.HasPrefix(first, name) { // users search for it as it is spelled
		return strings.TrimRight(first, " :.") + "."
	}
	return sentence(first)
}

// withoutLocation returns the violation without its time and machine, which the story shows. That of programs doesn't.
func (r *Result) withoutLocation() string {
	if r.Protocol.Programs != nil {
		return r.Violation
	}
	return strings.Replace(r.Violation, r.location, "", 1)
}

// describeWrongResponse returns nothing if no single answer is to blame.
func (r *Result) describeWrongResponse() string {
	why := r.Report.Explain()
	wrong := r.operationOf(why.Wrong)
	switch {
	case why.Wrong.Outcome == 0:
		return ""
	case why.OfCore && len(r.operationsInViolation()) > 0: // its answers may be those of a history without the others
		return linearizable + ": no order explains that " + describeResponses(r.operationsInViolation())
	case wrong == nil || why.OfCore || why.Unseen || why.Failed.Outcome != 0 || len(why.Because) == 0:
		return linearizable + ": " + lowerFirst(why.String())
	}
	client := sim.Name(workload.ClientID(wrong.Machine))
	return fmt.Sprintf("%s: %s got the answer %s to %s, but %s would have been correct", linearizable, client, wrong.Answer(), describeOperation(wrong), why.Instead[0])
}

func describeResponses(operations []*Operation) string {
	var all []string
	for _, o := range operations {
		answer := "no answer"
		if o.Outcome != linearizability.OutcomeUnknown {
			answer = fmt.Sprintf("%.60s", o.Answer())
		}
		all = append(all, fmt.Sprintf("%s got %s to %s", sim.Name(workload.ClientID(o.Machine)), answer, describeOperation(o)))
	}
	return strings.Join(all, ", and ")
}

// moreOfViolation returns its lines after the first, without the states of the servers.
func (r *Result) moreOfViolation() []string {
	text := r.withoutLocation()
	if len(r.States) > 0 {
		text = strings.Replace(text, "\n"+visible(strings.Join(r.States, "\n")), "", 1)
	}
	return strings.Split(strings.TrimRight(text, "\n"), "\n")[1:]
}

// facts returns what is known beside the story. Some may be empty.
func (r *Result) facts(story narrator.Story) []string {
	const shownCalls = 3
	var all []string
	if calls := r.PanicCalls(); len(calls) > 0 && (r.raisedAt() != "" || !r.Protocol.isBuiltIn()) && r.Failure.Invariant != wellFormedResponse {
		all = append(all, "Where in the source, the innermost call first:\n"+indent(strings.Join(calls[:min(len(calls), shownCalls)], "\n")))
	}
	if r.Failure.Judge == Live && story.Logs == "" && !r.followsMessages() {
		all = append(all, fmt.Sprintf("The servers at %.3f s:\n%s", r.Length.Seconds(), indent(strings.Join(r.States, "\n"))))
	}
	return append(all, strings.TrimSpace(r.overload()), r.plan.describeProbes(), r.adviseOnQuorumCheck(story), r.adviseOnMethods(story))
}

// adviseOnQuorumCheck is for a user's protocol that doesn't recover in a swarm that has healed only a quorum.
func (r *Result) adviseOnQuorumCheck(story narrator.Story) string {
	isDisturbed := story.IsCut || len(r.periods) > 0 && r.periods[len(r.periods)-1].Disturbed
	hasLeader := story.HasLeader && !r.Protocol.isBuiltIn()
	if r.Failure != livenessFailure || !isDisturbed || !hasLeader || !swarm.IsConfiguration(r.plan.Config) || r.plan.Settings.NoCheckQuorum {
		return ""
	}
	return "A server that is still faulty can reach the others. Raft needs CheckQuorum and PreVote to recover then.\n" +
		`If your protocol doesn't promise that, add "check-quorum": "off" to the scenario's Set.`
}

// adviseOnMethods is for a user's protocol with a leader.
func (r *Result) adviseOnMethods(story narrator.Story) string {
	p := r.Protocol
	if story.Lacks == "" || p.isBuiltIn() || p.Programs != nil || r.driverServers || p.Promises().NoLeader || r.Scenario.Servers == 1 {
		return ""
	}
	return fmt.Sprintf("For a fuller story, give your server %s. See go doc quorumlab/node Status.", story.Lacks)
}

// sentence gives a text its capital letter and its full stop.
func sentence(text string) string {
	runes := []rune(strings.TrimRight(text, " :."))
	if len(runes) > 0 {
		runes[0] = unicode.ToUpper(runes[0])
	}
	return string(runes) + "."
}

// unindented removes the spaces with which all lines begin.
func unindented(lines []string) (all []string) {
	common := math.MaxInt
	for _, line := range lines {
		if strings.TrimSpace(line) != "" {
			common = min(common, len(line)-len(strings.TrimLeft(line, " ")))
		}
	}
	for _, line := range lines {
		all = append(all, line[min(common, len(line)):])
	}
	return all
}

// abridged limits a text of the user or of a checker, and indents it. Its end stays, because that may say what to do.
func abridged(lines []string) (all []string) {
	const first, last = 9, 3
	lines = slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return strings.TrimSpace(line) == "" })
	if leftOut := len(lines) - first - last; leftOut > 1 {
		lines = slices.Replace(lines, first, len(lines)-last, fmt.Sprintf("(%d lines left out)", leftOut))
	}
	for _, line := range lines {
		all = append(all, indent(line))
	}
	return all
}

// lastLines limits a list of events.
func lastLines(lines []string) []string {
	const maxLines = 20
	if earlier := len(lines) - maxLines; earlier > 0 {
		return append([]string{fmt.Sprintf("(%s before)", names.Count(earlier, "step"))}, lines[earlier:]...)
	}
	return lines
}

func indent(text string) string { return "  " + strings.ReplaceAll(text, "\n", "\n  ") }

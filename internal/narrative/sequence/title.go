package sequence

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// Title returns a title that is true of all the given episodes, such as "Leader crash with five
// servers".
func Title(episodes []*Episode) string {
	if title := queueTitle(episodes); title != "" {
		return title
	}
	first := episodes[0]
	subject := first.Subject
	if slices.ContainsFunc(episodes, func(e *Episode) bool { return e.Subject != first.Subject }) {
		subject = "Message flow"
		if !slices.ContainsFunc(episodes, func(e *Episode) bool { return e.Failover == 0 }) {
			subject = "Leader change"
		} else if neutral := withoutRoles.Replace(first.Subject); neutral == withoutRoles.Replace(episodes[len(episodes)-1].Subject) {
			subject = neutral
		}
	}
	// During a membership change, there are more lifelines than members, so any count would mislead.
	differs := func(e *Episode) bool { return e.Servers != first.Servers || len(e.serverLanes()) != e.Servers }
	if first.Violation != nil || subject == membershipSubject || slices.ContainsFunc(episodes, differs) {
		return subject
	}
	count := spell(first.Servers)
	switch {
	case first.Servers == 1:
		return subject + " with one server"
	case subject == clusterCrashSubject:
		return fmt.Sprintf("Crash of all %s servers", count)
	default:
		return fmt.Sprintf("%s with %s servers", subject, count)
	}
}

// withoutRoles generalises a subject for runs in which the same server has different roles.
var withoutRoles = strings.NewReplacer("Leader ", "Server ", "Follower ", "Server ", "leader ", "server ", "follower ", "server ")

func spell(n int) string {
	numbers := []string{"no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine"}
	if n < len(numbers) {
		return numbers[n]
	}
	return fmt.Sprint(n)
}

func capitalise(text string) string {
	first, size := utf8.DecodeRuneInString(text)
	return string(unicode.ToUpper(first)) + text[size:]
}

// subjectOf names the fault that begins with the incident at index i. It returns "" for a repair,
// and for a fault whose effects are separate incidents.
func (r *run) subjectOf(i int) string {
	incident := r.Incidents[i]
	switch incident.Kind {
	case causal.Crashed:
		return r.subjectOfOutage(i, "crash")
	case causal.Paused:
		return r.subjectOfOutage(i, "pause")
	case causal.LinksChanged:
		if r.followsFromLabel(&incident) {
			return ""
		}
		if isOneWay(incident.Cut) {
			return "One-way partition"
		}
		if len(incident.Cut) > 0 {
			return "Network partition"
		}
	case causal.FaultBegan:
		return r.subjectOfFault(incident.Fault)
	}
	return ""
}

func (r *run) subjectOfFault(f sim.Fault) string {
	switch t := sim.TraitsOf(f); {
	case !isNotable(f):
		return ""
	case t.Members != "":
		return membershipSubject
	case t.Successor != "":
		return transferSubject
	}
	return capitalise(r.titleOf(f))
}

// titleOf names a fault in a way that does not depend on the protocol.
func (r *run) titleOf(f sim.Fault) string {
	const maxLength = 24 // a title may list multiple faults
	d := sim.Describe(f)
	if d.Target == "" && !sim.TraitsOf(f).ByType && len(d.Short) <= maxLength {
		return r.Hosts.Replace(d.Short)
	}
	return r.Hosts.Replace(d.Action)
}

func (r *run) subjectOfOutage(i int, noun string) string {
	incident := r.Incidents[i]
	switch {
	case !causal.IsServer(incident.Machine):
		return "Client " + noun
	case r.areAllDown(r.membersBefore(incident.Next), i):
		return clusterCrashSubject
	}
	return capitalise(r.victimRole(&incident)) + " " + noun
}

// victimRole names the role that a server had before it crashed or was paused.
func (r *run) victimRole(incident *causal.Incident) string {
	switch r.StatusAfter(r.LastCallBefore(incident.Machine, incident.Next)).Role {
	case node.LeaderRole:
		return "leader"
	case node.FollowerRole:
		return "follower"
	}
	return "server"
}

// describeScript names the first two kinds of fault in a script's episode, or else its operations.
func (e *Episode) describeScript(operations []causal.Operation) string {
	var subjects []string
	add := func(subject string) {
		if subject != "" && !slices.Contains(subjects, subject) {
			subjects = append(subjects, subject)
		}
	}
	for _, i := range e.faults {
		add(e.subjectOf(i))
	}
	for _, m := range e.operatorRequests(e.start.call(), e.end.call()) {
		if _, transfers := m.Body.(rsm.TransferLeadership); transfers {
			add(transferSubject)
		} else {
			add(membershipSubject)
		}
	}
	switch {
	case len(subjects) > 1 && strings.IndexFunc(subjects[1], unicode.IsDigit) == 1: // starts with a name such as S2
		return subjects[0] + " and " + subjects[1]
	case len(subjects) > 1:
		return subjects[0] + " and " + strings.ToLower(subjects[1][:1]) + subjects[1][1:]
	case len(subjects) == 1:
		return subjects[0]
	case len(e.faults) > 0:
		return "Recovery"
	case len(operations) > 0:
		return describeOperations(operations)
	case slices.Contains(slices.Collect(maps.Values(e.marks)), Elected):
		return "Leader election"
	}
	return "Message flow"
}

// describeOperations returns a subject such as "Two writes".
func describeOperations(operations []causal.Operation) string {
	writes := len(slices.DeleteFunc(slices.Clone(operations), func(o causal.Operation) bool { return !o.Write }))
	noun := "operation"
	if writes == len(operations) {
		noun = "write"
	}
	if len(operations) > 1 {
		noun += "s"
	}
	return capitalise(spell(len(operations))) + " " + noun
}

package slide

import (
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"

	"quorumlab/internal/narrative/sequence"
	"quorumlab/node"
)

// This file implements the reader's protocol rules, from Figure 2 of the Raft paper and section 2 of
// Paxos Made Simple. It identifies messages by their labels.

var (
	countedPayload = regexp.MustCompile(`^(\d+) (entries|values)`)
	reportedValue  = regexp.MustCompile(`^slot (\d+): (.*) @(.*)$`)
)

// commandsIn returns the commands in a payload. If the label gives only their number, each command is
// an empty string.
func commandsIn(payload string) []string {
	switch {
	case strings.HasPrefix(payload, "no "):
		return nil
	case strings.HasPrefix(payload, "members"): // the logs abbreviate a membership
		return []string{""}
	case countedPayload.MatchString(payload):
		return make([]string, numbersIn(payload)[0])
	}
	return strings.Split(payload, ", ")
}

func ballotOf(numbers []int) string { return fmt.Sprint(numbers[0], ".", numbers[1]) }

func (s *readServer) store(index int, e readEntry) {
	for hole := s.maxLast + 1; hole < index; hole++ {
		s.log[hole] = readEntry{hole: true}
	}
	s.log[index] = e
	s.last, s.maxLast = max(s.last, index), max(s.maxLast, index)
}

func (s *readServer) mayContain(index, term int) bool {
	return index <= s.maxLast && agree(s.log[index].term, fmt.Sprint(term))
}

// allow records whether the rules let a server send a response to a request.
func (s *readServer) allow(request *sequence.Arrow, response string, allowed bool) {
	if !allowed {
		response = "not " + response
	}
	s.mayReturn[request.From] = append(s.mayReturn[request.From], response)
}

func (s *readServer) campaign(term string) {
	if s.leads != term {
		clear(s.votes)
		clear(s.reported)
	}
	s.leads = term
	s.votedFor[rank(term)] = s.id
}

func (r *reader) send(s *readServer, a *sequence.Arrow) {
	name, n := a.Label.Name, numbersIn(a.Label.Fields)
	if allowed := s.mayReturn[a.To]; slices.Contains(allowed, name) {
		r.counts["derived responses: "+name]++
	} else {
		isVote := name == "vote granted" || name == "Promise"
		r.require(!isVote || s.sawGap, s, "votes for S%d without a valid request", a.To)
		r.require(!slices.Contains(allowed, "not "+name), s, "responds to S%d with %q against the rules", a.To, name)
	}
	switch name {
	case "denied", "vote denied":
		r.require(a.Label.Payload != "", s, "denies S%d its vote without a reason", a.To)
	case "PreVote", "RequestVote":
		r.require(n[1] >= s.last && s.mayContain(n[1], n[2]), s, "ends at %d but campaigns with %q", s.last, a.Label.Fields)
		if name == "RequestVote" {
			s.campaign(fmt.Sprint(n[0]))
			s.term = max(s.term, n[0])
		}
	case "AppendEntries":
		s.leads, s.term = fmt.Sprint(n[0]), max(s.term, n[0])
		r.require(s.mayContain(n[1], n[2]), s, "ends at %d but sends %q", s.last, a.Label.Fields)
		for i, command := range commandsIn(a.Label.Payload) {
			index := n[1] + 1 + i
			switch {
			case index > s.maxLast:
				s.store(index, readEntry{term: s.leads, command: command})
			case index > s.last:
				s.store(index, readEntry{command: command})
			}
			r.require(agree(s.log[index].command, command), s, "sends %q as entry %d", command, index)
		}
	case "success":
		r.require(n[0] <= s.maxLast, s, "ends at %d but acknowledges %d", s.last, n[0])
	case "Prepare":
		s.campaign(ballotOf(n))
	case "Promise":
		if match := reportedValue.FindStringSubmatch(a.Label.Payload); match != nil {
			slot := rank(match[1])
			holds := slot <= s.maxLast && agree(s.log[slot].command, commandsIn(match[2])[0])
			r.require(holds, s, "reports %q, which is not in its log", a.Label.Payload)
		}
	case "Accept":
		s.campaign(ballotOf(n))
		for i, command := range commandsIn(a.Label.Payload) {
			slot := n[2] + i
			if reported := s.reported[slot]; rank(reported.term) > rank(s.log[slot].term) {
				r.require(agree(reported.command, command), s, "proposes %q although a promise reported %+v", command, reported)
			}
			s.store(slot, readEntry{term: s.leads, command: command})
		}
	case "Accepted":
		slot := n[len(n)-1]
		r.require(slot <= s.maxLast && !s.log[slot].hole, s, "acknowledges slot %d, which is empty", slot)
	}
}

// receive applies a message. The response is nil unless it is drawn in the same column.
func (r *reader) receive(s *readServer, a, response *sequence.Arrow) {
	n := numbersIn(a.Label.Fields)
	if r.servers[a.From] == nil {
		command := a.Label.Fields
		if a.Label.Name != "Request" {
			command = ""
		}
		s.proposals = append(s.proposals, command)
		s.maxLast++
		return
	}
	switch a.Label.Name {
	case "PreVote", "RequestVote":
		r.receiveCandidacy(s, a, response)
	case "vote granted":
		s.votes[a.From] = true
	case "AppendEntries":
		r.receiveEntries(s, a, response)
	case "success", "installed":
		s.acknowledge(a.From, 1, n[0])
	case "InstallSnapshot":
		s.install(n[1])
	case "Snapshot":
		s.install(n[0])
	case "Trial Prepare":
		if response != nil && response.Rejection {
			r.checkNack(s, a, response)
		}
	case "Prepare":
		s.allow(a, "Promise", rank(ballotOf(n)) >= s.term)
		r.checkNack(s, a, response)
	case "Promise":
		s.receivePromise(a)
	case "Accept":
		s.allow(a, "Accepted", rank(ballotOf(n)) >= s.term)
		if r.checkNack(s, a, response) {
			s.accept(n[2], ballotOf(n), commandsIn(a.Label.Payload))
		}
	case "Accepted":
		s.acknowledge(a.From, n[2], n[len(n)-1])
	case "CatchUp":
		for i, command := range commandsIn(a.Label.Payload) {
			s.store(n[0]+i, readEntry{command: command})
		}
	}
	announced, isDrawn := r.announced[a.ID]
	if !isDrawn {
		announced = r.servers[a.From].maxCommitted
	}
	s.maxCommitted = max(s.maxCommitted, announced)
}

func (s *readServer) acknowledge(from node.ID, first, last int) {
	for index := first; index <= last; index++ {
		if s.stored[index] == nil {
			s.stored[index] = make(map[node.ID]bool)
		}
		s.stored[index][from] = true
	}
}

// install applies a chunk of a snapshot, which may or may not be the last.
func (s *readServer) install(last int) {
	maps.DeleteFunc(s.log, func(index int, _ readEntry) bool { return index <= last })
	s.last, s.maxLast = min(s.last, last), max(s.maxLast, last)
}

func (r *reader) receiveCandidacy(s *readServer, a, response *sequence.Arrow) {
	n := numbersIn(a.Label.Fields)
	term, candidate := n[0], []int{n[2], n[1]}
	oldest, newest := []int{rank(s.log[s.last].term), s.last}, []int{rank(s.log[s.maxLast].term), s.maxLast}
	if s.maxLast > 0 && newest[0] == 0 {
		newest[0] = math.MaxInt
	}
	mayGrant := slices.Compare(candidate, oldest) >= 0 && term >= s.term
	hasVoted := s.votedFor[term] != 0 && s.votedFor[term] != a.From
	if response != nil && response.Rejection {
		r.counts["derived denials"]++
		reason, follows := response.Label.Payload, false
		switch {
		case reason == "has newer log":
			follows = slices.Compare(candidate, newest) < 0
		case slices.Compare(candidate, oldest) < 0: // the candidate's log is stale, so "has newer log" is the only valid reason
		case reason == "already voted":
			mayHaveVoted := hasVoted || s.Role == node.CandidateRole || term <= max(s.term, s.askedIn) || s.sawGap
			follows = mayHaveVoted && a.Label.Name == "RequestVote"
		case strings.HasPrefix(reason, "already in term"):
			follows = rank(reason) >= max(term, s.term)
		default:
			follows = a.Label.Name == "PreVote" && s.maySupportLeader(reason)
		}
		r.require(follows, s, "denies %q with the reason %q", a.Label.Fields, reason)
	}
	if a.Label.Name == "PreVote" {
		s.allow(a, "granted", mayGrant)
		return
	}
	s.allow(a, "vote granted", mayGrant && !hasVoted)
	s.askedIn = max(s.askedIn, term)
	if response != nil {
		s.term = max(s.term, term)
	}
	if response != nil && !response.Rejection {
		s.votedFor[term] = a.From
	}
}

// maySupportLeader reports whether a reason is consistent with the rule in section 9.6 of Ongaro's
// thesis: a server rejects candidates while it believes that there is a leader.
func (s *readServer) maySupportLeader(reason string) bool {
	if s.Role == node.LeaderRole {
		return reason == "is the leader"
	}
	return slices.Contains([]string{"heard from leader", "was just leader", "just started"}, reason)
}

func (r *reader) receiveEntries(s *readServer, a, response *sequence.Arrow) {
	n := numbersIn(a.Label.Fields)
	term, previous := n[0], n[1]
	rejects := response != nil && response.Rejection
	if rejects && strings.HasPrefix(response.Label.Fields, "term") {
		s.term = max(s.term, rank(response.Label.Fields))
	}
	mayAccept := term >= s.term && s.mayContain(previous, n[2])
	isCertain := previous <= s.last && s.log[previous].term != ""
	s.allow(a, "success", mayAccept)
	s.allow(a, "rejected", !mayAccept || !isCertain)
	s.term = max(s.term, term)
	if previous > s.maxLast { // a follower buffers entries that arrive out of order
		s.early = append(s.early, a)
	}
	if !mayAccept || rejects {
		return
	}
	commands := commandsIn(a.Label.Payload)
	for i, command := range commands {
		index := previous + 1 + i
		old, e := s.log[index], readEntry{command: command}
		if leader := r.servers[a.From]; n[2] == term {
			e.term = fmt.Sprint(term)
		} else if leader.term == term {
			e.term = leader.log[index].term
		}
		switch {
		case !agree(old.term, e.term) || !agree(old.command, command):
			r.counts["overwritten entries"]++
			maps.DeleteFunc(s.log, func(other int, _ readEntry) bool { return other > index })
			s.last, s.maxLast = index, index
		case old.term == "" || e.term == "": // a term is not shown, so a hidden conflict may have truncated the log here
			s.last = min(s.last, index)
		}
		s.store(index, e)
	}
	r.applyEarly(s)
}

// applyEarly applies the buffered requests that now match the log, while allowing for the possibility
// that the server dropped them.
func (r *reader) applyEarly(s *readServer) {
	early, last := s.early, s.last
	s.early = nil
	for _, a := range early {
		r.receiveEntries(s, a, nil)
		s.maxCommitted = max(s.maxCommitted, r.announced[a.ID])
	}
	s.last = min(s.last, last)
}

// checkNack checks that an acceptor rejects only a ballot below its promise. It reports whether the
// acceptor adopts the request's ballot.
func (r *reader) checkNack(s *readServer, a, response *sequence.Arrow) (adopts bool) {
	ballot := rank(ballotOf(numbersIn(a.Label.Fields)))
	if response != nil && response.Label.Name == "Nack" {
		r.counts["derived responses: Nack"]++
		reason := response.Label.Payload
		isLate := reason == "election has begun" && a.Label.Name == "Trial Prepare"
		r.require(rank(response.Label.Fields) >= ballot || isLate || s.maySupportLeader(reason), s, "rejects %q with %q", a.Label.Fields, response.Label.Fields)
		return false
	}
	if response != nil {
		s.term = max(s.term, ballot)
	}
	return ballot >= s.term
}

func (s *readServer) accept(first int, ballot string, commands []string) {
	for i, command := range commands {
		e := readEntry{term: ballot, command: command}
		if first+i <= s.maxCommitted { // a chosen value need not be stored again
			e.term = ""
		}
		s.store(first+i, e)
	}
}

func (s *readServer) receivePromise(a *sequence.Arrow) {
	if !agree(s.leads, a.Label.Fields) || s.Role == node.LeaderRole {
		return
	}
	s.votes[a.From] = true
	n := numbersIn(a.Label.Payload)
	match := reportedValue.FindStringSubmatch(a.Label.Payload)
	switch {
	case match != nil && rank(match[3]) > rank(s.reported[n[0]].term):
		s.reported[n[0]] = readEntry{term: match[3], command: commandsIn(match[2])[0]}
	case match == nil && n != nil:
		for slot := n[1]; slot <= n[len(n)-1]; slot++ {
			s.reported[slot] = readEntry{term: a.Label.Fields}
		}
	}
}

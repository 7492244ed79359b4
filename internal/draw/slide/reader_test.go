package slide

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"quorumlab/internal/narrative/sequence"
	"quorumlab/node"
)

// reader follows one run across its slides as a student would. It applies the drawn events to the
// logs that a slide shows, and reports any change that those events do not explain. It has no access
// to the recorded run, or to the calls and times of the points.
type reader struct {
	servers    map[node.ID]*readServer
	announced  map[uint64]int // for each drawn message, the commit index that its sender could know
	sizes      []int          // the size of each membership that the slides show
	objections []string
	counts     tally
}

// readServer is the state that the reader has inferred for a server.
type readServer struct {
	sequence.Condition
	id  node.ID
	log map[int]readEntry

	// The log ends between last and maxLast. These differ if a leader may have appended an entry that
	// it has not sent yet, or if a restart may have discarded entries.
	last, maxLast int
	acknowledged  int // value of last when the server most recently sent a message or had its log shown
	maxCommitted  int
	proposals     []string // commands that the server may append as a leader
	early         []*sequence.Arrow
	rebooted      bool // whether the server has restarted since the logs were last shown

	term      int             // highest term or ballot that the server is known to have seen
	leads     string          // term or ballot of the server's latest candidacy or proposal
	votedFor  map[int]node.ID // by term
	askedIn   int             // highest term in which a candidate has requested the server's vote
	sawGap    bool            // whether the server may have voted during a period that the slide skips
	votes     map[node.ID]bool
	stored    map[int]map[node.ID]bool // acknowledgements, by index
	reported  map[int]readEntry        // value with the highest ballot in the promises, by slot
	mayReturn map[node.ID][]string     // responses that the rules allow, by requester
}

// readEntry is a log entry. A field is empty if the slide does not reveal it.
type readEntry struct {
	term, command string
	hole          bool
}

func agree(a, b string) bool { return a == "" || b == "" || a == b }

var digits = regexp.MustCompile(`\d+`)

func numbersIn(text string) (numbers []int) {
	for _, word := range digits.FindAllString(text, -1) {
		n, _ := strconv.Atoi(word)
		numbers = append(numbers, n)
	}
	return numbers
}

// rank orders terms such as "3" and ballots such as "3.2".
func rank(term string) (n int) {
	for _, part := range numbersIn(term) {
		n = 100*n + part
	}
	return n
}

// readPanels returns the reader's objections to the successive panels of one run.
func readPanels(panels []*sequence.Panel, counts tally) []string {
	r := &reader{servers: make(map[node.ID]*readServer), announced: make(map[uint64]int), counts: counts}
	for _, lane := range panels[0].Lanes {
		if strings.HasPrefix(lane.Name, "S") {
			r.servers[lane.Machine] = &readServer{
				id:        lane.Machine,
				votedFor:  make(map[int]node.ID),
				votes:     make(map[node.ID]bool),
				stored:    make(map[int]map[node.ID]bool),
				reported:  make(map[int]readEntry),
				mayReturn: make(map[node.ID][]string),
			}
		}
	}
	r.readMemberships(panels)
	for i, p := range panels {
		startsWithGap := len(p.Columns) > 0 && p.Columns[0].Gap
		if i > 0 && !startsWithGap {
			r.compare(p.Before)
			r.compareRoles(p.Lanes)
		}
		r.load(p.Before, i == 0 || startsWithGap)
		r.readPanel(p)
		r.readRounds(p)
		r.compare(p.After)
		r.load(p.After, false)
	}
	return r.objections
}

func (r *reader) require(holds bool, s *readServer, format string, args ...any) {
	if !holds {
		r.objections = append(r.objections, fmt.Sprintf("S%d ", s.id)+fmt.Sprintf(format, args...))
	}
}

func (r *reader) readMemberships(panels []*sequence.Panel) {
	initial := 0
	for _, lane := range panels[0].Lanes {
		if r.servers[lane.Machine] != nil && !lane.Spare {
			initial++
		}
	}
	r.sizes = []int{initial}
	for _, p := range panels {
		for _, c := range p.Columns {
			if _, members, found := strings.Cut(textOf(c.Top), "members S"); found {
				r.sizes = append(r.sizes, len(numbersIn(members)))
			}
		}
	}
}

// isQuorum reports whether a server and its supporters form a majority.
func (r *reader) isQuorum(supporters map[node.ID]bool) bool {
	return 2*(len(supporters)+1) > slices.Min(r.sizes)
}

// load adopts the logs that a slide shows. After a skipped period, it forgets all other entries.
func (r *reader) load(logs sequence.Logs, afterGap bool) {
	for id, s := range r.servers {
		s.last = int(logs.Last[id])
		s.maxLast, s.acknowledged, s.rebooted = s.last, s.last, false
		if afterGap || logs.Skipped[id] {
			s.log, s.maxCommitted = make(map[int]readEntry), s.last
		}
		for i, c := range logs.Cells[id] {
			index := int(logs.Indexes[i])
			if index <= s.last {
				s.log[index] = readEntry{strings.TrimPrefix(c.Term, sequence.UnknownTerm), c.Command, c == sequence.Cell{}}
			}
			if !c.Committed && afterGap {
				s.maxCommitted = min(s.maxCommitted, index-1)
			}
		}
	}
}

// compare checks that the drawn events lead to the logs that a slide shows.
func (r *reader) compare(logs sequence.Logs) {
	for id, s := range r.servers {
		if logs.Skipped[id] {
			r.counts["logs after a marked gap"]++
			continue
		}
		r.counts["derived logs"]++
		last := int(logs.Last[id])
		r.require(s.last <= last && last <= s.maxLast, s, "ends at %d, but the arrows lead to %d–%d", last, s.last, s.maxLast)
		for i, c := range logs.Cells[id] {
			index := int(logs.Indexes[i])
			r.require(!c.Committed || index <= s.maxCommitted, s, "has committed %d without a cause", index)
			if index <= last && !c.Compacted {
				r.require(s.mayHold(index, c), s, "has %+v at %d, but the arrows lead to %+v", c, index, s.log[index])
			}
		}
	}
}

// compareRoles checks that a slide starts with the roles with which the previous slide ended.
func (r *reader) compareRoles(lanes []sequence.Lane) {
	for _, lane := range lanes {
		if s := r.servers[lane.Machine]; s != nil {
			r.require(looksLike(s.Role, lane.Initial.Role), s, "changes its role between two slides")
		}
	}
}

// looksLike reports whether two roles are drawn with the same style of lifeline.
func looksLike(a, b node.Role) bool {
	return cmp.Or(a, node.FollowerRole) == cmp.Or(b, node.FollowerRole)
}

func (s *readServer) mayHold(index int, c sequence.Cell) bool {
	want := s.log[index]
	switch {
	case c == sequence.Cell{}:
		return want.term == "" || s.rebooted
	case agree(c.Term, s.leads) && slices.ContainsFunc(s.proposals, func(p string) bool { return agree(p, c.Command) }):
		return true
	}
	return !want.hole && agree(want.command, c.Command) && agree(want.term, strings.TrimPrefix(c.Term, sequence.UnknownTerm))
}

// readPanel splits a panel at its gaps, and applies each section's events in the order of their points.
func (r *reader) readPanel(p *sequence.Panel) {
	for _, lane := range p.Lanes {
		if s := r.servers[lane.Machine]; s != nil {
			s.Condition = lane.Initial
		}
	}
	visited := make(map[*sequence.Point]bool)
	start := 0
	for i, c := range p.Columns {
		if !c.Gap && i < len(p.Columns)-1 {
			continue
		}
		for _, at := range p.Points {
			r.readPoint(at, p.Columns[start:i+1], visited)
		}
		start = i + 1
		if c.Logs != nil {
			r.counts["gaps"]++
			r.load(*c.Logs, true)
		}
	}
}

func (r *reader) readPoint(at *sequence.Point, columns []*sequence.Column, visited map[*sequence.Point]bool) {
	s := r.servers[at.Machine]
	if s == nil {
		return
	}
	var incoming *sequence.Arrow
	var outgoing []*sequence.Arrow
	for _, c := range columns {
		s.sawGap = s.sawGap || marksOmission(c)
		for _, a := range arrowsOf(c) {
			if a.Received == at {
				incoming = a
				r.receive(s, a, responseIn(c, a))
			}
			if a.Sent == at {
				outgoing = append(outgoing, a)
			}
		}
	}
	hasArrow := incoming != nil || outgoing != nil
	isHere := hasArrow || slices.Contains(columns, at.Column)
	if isHere && !visited[at] {
		visited[at] = true
		r.readMark(s, at, hasArrow)
	}
	for _, a := range outgoing {
		r.announced[a.ID] = s.maxCommitted
		r.send(s, a)
		s.acknowledged = s.last
	}
}

func responseIn(c *sequence.Column, request *sequence.Arrow) *sequence.Arrow {
	for _, a := range c.Responses {
		if a.From == request.To && a.To == request.From && !request.Response {
			return a
		}
	}
	return nil
}

var omissionText = regexp.MustCompile(`skipped|since last slide|included in Log before|failed election|failed pre-vote|leader change|other faults`)

func marksOmission(c *sequence.Column) bool {
	return c != nil && omissionText.MatchString(textOf(slices.Concat(c.Top, c.Bottom)))
}

func (r *reader) readMark(s *readServer, at *sequence.Point, hasArrow bool) {
	before := s.Condition
	s.Condition = at.After
	inGap := at.Mark == sequence.Skipped || marksOmission(at.Column)
	s.sawGap = s.sawGap || inGap
	if !looksLike(before.Role, s.Role) && !inGap {
		r.counts["role changes"]++
		r.require(hasArrow || at.Mark != sequence.NoMark, s, "changes from role %v to %v without a cause", before.Role, s.Role)
		r.require(s.Role != node.LeaderRole || at.Mark == sequence.Elected, s, "leads without an election")
	}
	switch at.Mark {
	case sequence.Crash: // the server may not have stored the last message
		s.last = min(s.last, s.acknowledged)
	case sequence.Restart: // the disk may have lost entries
		s.last, s.term, s.rebooted = 0, 0, true
	case sequence.Elected:
		r.counts["derived elections"]++
		r.require(r.isQuorum(s.votes), s, "is elected with the votes of %v", s.votes)
		clear(s.stored)
		s.takeOver()
	case sequence.Commit:
		r.counts["derived commits"]++
		r.require(r.commit(s), s, "commits without a quorum")
	}
}

// takeOver allows a new leader to append a no-op, and to propose the values in its log or in the
// promises that it received.
func (s *readServer) takeOver() {
	if strings.Contains(s.leads, ".") {
		for index := min(s.maxCommitted, s.last); index <= s.last; index++ {
			s.proposals = append(s.proposals, s.log[index].command)
		}
	}
	for slot, e := range s.reported {
		s.maxLast = max(s.maxLast, slot)
		s.proposals = append(s.proposals, e.command)
	}
	s.proposals = append(s.proposals, "no-op")
	s.maxLast += len(s.proposals)
}

// commit advances the commit index over the entries that a quorum has acknowledged. It reports
// whether there is any such entry.
func (r *reader) commit(s *readServer) (found bool) {
	for index := 1; index <= s.maxLast; index++ {
		if !r.isQuorum(s.stored[index]) {
			continue
		}
		// Section 5.4.2 of the Raft paper: replicas are only counted for entries of the current term.
		found = found || agree(s.log[index].term, s.leads)
		if index == s.maxCommitted+1 {
			s.maxCommitted++
		}
	}
	return found
}

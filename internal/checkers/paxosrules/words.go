package paxosrules

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"quorumlab/internal/checkers/paperrules"
	"quorumlab/internal/text/blame"
)

// violate records a violation of rule, unless that rule is disabled or has already been violated in
// this step.
func (c *Checker) violate(rule Rules, a advice, format string, details ...any) {
	if !c.checks(rule) {
		return
	}
	for _, v := range c.violations {
		if v.Rule == rule {
			return
		}
	}
	fact := paperrules.Sprintf(c.formatDetail, format, details...)
	c.violations = append(c.violations, Violation{Rule: rule, Fact: fact, Subject: subjectOf(details), advice: a})
}

// subjectOf returns the servers and slots among the details of a violation.
func subjectOf(details []any) blame.Subject {
	subject := paperrules.SubjectOf(details...)
	for _, detail := range details {
		if sl, ok := detail.(*slot); ok {
			subject.Indexes = append(subject.Indexes, sl.number)
		}
	}
	return subject
}

// formatDetail formats a server ID, a list of IDs, a ballot, a slot or a value for a violation
// message. It returns any other detail unchanged.
func (c *Checker) formatDetail(detail any) any {
	switch d := detail.(type) {
	case ballot:
		if d == 0 {
			return "no ballot"
		}
		return "ballot " + cmp.Or(c.names[d], strconv.FormatUint(uint64(d), 10))
	case *slot:
		return fmt.Sprintf("%s %d", cmp.Or(c.config.SlotName, "slot"), d.number)
	case proposal:
		return cmp.Or(c.config.Describe(d.LogEntry), "a no-op")
	}
	return paperrules.FormatServers(detail)
}

// noteName records how the servers write a ballot, such as "2.1" or "ballot 2.1".
func (c *Checker) noteName(b ballot, name string) {
	if name != "" {
		c.names[b] = name[strings.LastIndexByte(name, ' ')+1:]
	}
}

// verb describes how a server came to store a proposal of ballot b.
func (s *server) verb(b ballot) string {
	if s.leads(b) {
		return "proposes"
	}
	return "accepts"
}

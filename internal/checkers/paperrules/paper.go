// Package paperrules contains the code that packages raftrules and paxosrules share. It describes a
// paper's rules, formats their violations, and tracks which state the servers have reported.
package paperrules

import (
	"cmp"
	"fmt"
	"strings"

	"quorumlab/node"
)

// Paper lists the rules that a paper defines. R is a bit set of those rules.
type Paper[R ~uint16] struct {
	Title string // as cited in a sentence, such as "the Raft paper"
	Rules []Rule[R]
}

// Rule holds a rule's name, the section of the paper that defines it, and a statement of the rule.
type Rule[R ~uint16] struct {
	Bit                 R
	Name, Section, Text string
}

// Advice is a more specific explanation that replaces a rule's general description when the
// violation shows which part of the paper the server ignored.
type Advice struct{ Section, Text string }

// List returns the name and description of each rule in the set.
func (p Paper[R]) List(set R) (all []node.Invariant) {
	for _, r := range p.Rules {
		if set&r.Bit != 0 {
			all = append(all, node.Invariant{Name: r.Name, Text: strings.ToUpper(r.Text[:1]) + r.Text[1:] + "."})
		}
	}
	return all
}

// Name returns the name of a single rule.
func (p Paper[R]) Name(rule R) string { return p.find(rule).Name }

// Explain returns a violation of a single rule, whose detail states the fact, followed by what the
// paper requires. If advice is zero, the detail cites the rule itself.
func (p Paper[R]) Explain(rule R, fact string, advice Advice) *node.Violation {
	r := p.find(rule)
	requirement := cmp.Or(advice, Advice{r.Section, r.Text})
	return &node.Violation{Invariant: r.Name, Detail: fmt.Sprintf("%s. According to %s of %s, %s", fact, requirement.Section, p.Title, requirement.Text)}
}

func (p Paper[R]) find(rule R) Rule[R] {
	for _, r := range p.Rules {
		if r.Bit == rule {
			return r
		}
	}
	panic(fmt.Sprintf("paperrules: %b is not a single rule of %s", rule, p.Title))
}

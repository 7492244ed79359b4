package study

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/text/names"
	"quorumlab/lab"
)

// isSameProtocol reports whether a and b have the same name and family. Nothing else can identify a
// protocol, because functions are not comparable.
func isSameProtocol(a, b lab.Protocol) bool { return a.Name == b.Name && a.Family == b.Family }

// protocolIndex returns the index of p in t.Protocols. It panics unless exactly one of the study's
// protocols matches p, including any that the study has excluded.
func (t *Table) protocolIndex(p lab.Protocol) int {
	matches := func(other lab.Protocol) bool { return isSameProtocol(p, other) }
	measured := t.plan.study.Protocols
	i := slices.IndexFunc(measured, matches)
	switch {
	case i < 0:
		panic(fmt.Sprintf("the study has no protocol with Name %q and Family %q; it has %s", p.Name, p.Family, names.Join(t.Protocols, "and")))
	case slices.ContainsFunc(measured[i+1:], matches), slices.ContainsFunc(t.plan.excluded, matches):
		panic(fmt.Sprintf("the study has multiple protocols with Name %q and Family %q; set a different Name or Family in each", p.Name, p.Family))
	}
	return i
}

// NameOf returns the display name of protocol p. Like At, it panics if p is missing or ambiguous.
func (t *Table) NameOf(p lab.Protocol) string { return t.Protocols[t.protocolIndex(p)] }

// namesOf returns a unique display name for each protocol. If protocols share a family, only the one
// that is named after the family can use the bare family name, regardless of their order.
func namesOf(protocols []lab.Protocol) (all []string) {
	for i, p := range protocols {
		name := familyName(p)
		isVariant := func(other lab.Protocol) bool { return familyName(other) == name && other.Name != p.Name }
		isOriginal := p.Name == "" || strings.EqualFold(p.Name, name)
		if !isOriginal && slices.ContainsFunc(protocols, isVariant) {
			name = fmt.Sprintf("%s (%s)", name, p.Name)
		}
		if slices.Contains(all, name) {
			name = fmt.Sprintf("%s (%d)", name, i+1)
		}
		all = append(all, name)
	}
	return all
}

func familyName(p lab.Protocol) string { return cmp.Or(p.Family, p.Name, "protocol") }

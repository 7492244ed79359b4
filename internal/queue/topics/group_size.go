package topics

import "slices"

// MeasureGroups asks how many bytes clients have stored in groups. A server asks only its own replica,
// because releases before 0.5 don't know this query.
type MeasureGroups struct {
	query
	Groups []string // none means all
	// Except names the member whose metadata doesn't count, and the group whose assignments don't,
	// because a request will replace them.
	Except Membership
}

// GroupBytes is the answer to MeasureGroups.
type GroupBytes struct{ Metadata, Assignments int64 }

func (c MeasureGroups) apply(m *Machine) (sum GroupBytes) {
	groups := []*group(m.Groups)
	if len(c.Groups) > 0 {
		groups = nil
		for _, name := range c.Groups {
			groups = append(groups, m.Groups.get(name))
		}
		groups = slices.DeleteFunc(groups, func(g *group) bool { return g == nil })
	}
	for _, g := range groups {
		for _, member := range g.Members {
			if !c.Except.identifies(g, member) {
				sum.Metadata += member.MetadataBytes()
			}
			if g.Name != c.Except.Group {
				sum.Assignments += int64(len(member.Assignment))
			}
		}
	}
	return sum
}

// identifies reports whether a sender is a member, or the next incarnation of a static one.
func (m Membership) identifies(g *group, member *groupMember) bool {
	sameInstance := member.static() && member.Instance == m.Instance
	return g.Name == m.Group && (member.ID == m.Member || sameInstance)
}

// MetadataBytes returns the length of a member's protocols.
func (p Profile) MetadataBytes() (bytes int64) {
	for _, offered := range p.Protocols {
		bytes += int64(len(offered.Name) + len(offered.Metadata))
	}
	return bytes
}

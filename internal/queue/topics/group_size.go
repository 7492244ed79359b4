package topics

import "slices"

// MeasureGroups returns the number of bytes of member metadata and assignments stored in consumer
// groups. Releases before 0.5 do not support this query, so a server must send it only to its own
// replica.
type MeasureGroups struct {
	query
	Groups []string // if empty, all groups are measured
	// Except identifies the sender of the request for which the sizes are needed. That member's
	// metadata and its group's assignments are not counted, because the request will replace them.
	Except Membership
}

// GroupBytes is the response to [MeasureGroups].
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

// identifies reports whether m refers to the given member of g, either by member ID or as a new
// incarnation of a static member.
func (m Membership) identifies(g *group, member *groupMember) bool {
	sameInstance := member.static() && member.Instance == m.Instance
	return g.Name == m.Group && (member.ID == m.Member || sameInstance)
}

// MetadataBytes returns the total size of the names and metadata of the member's protocols.
func (p Profile) MetadataBytes() (bytes int64) {
	for _, offered := range p.Protocols {
		bytes += int64(len(offered.Name) + len(offered.Metadata))
	}
	return bytes
}

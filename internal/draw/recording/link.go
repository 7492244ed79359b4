package recording

import (
	"fmt"
	"strconv"
	"strings"

	"quorumlab/internal/text/links"
	"quorumlab/internal/text/shell"
	"quorumlab/lab"
	"quorumlab/sim"
)

// Link identifies a run and a position within it. Its string form is the fragment of the player's
// URL, which follows the '#':
//
//	leader-crash/raft/7?v=8
//	leader-crash/raft/7?v=8&at=election&faults=crash,start=3s,target=S1
//	steady/paxos/1?v=8&set=servers=7;latency=5ms
//	leader-crash/raft/7?v=8&path=slowest
type Link struct {
	Scenario string
	Protocol string
	Seed     uint64
	At       string       // named position (see [Run.Find]); empty means the start
	Set      []string     // overrides for the scenario's settings; see [lab.Scenario.With]
	Faults   sim.Schedule // faults that the user added to the scenario
	Path     string       // name of a critical path to highlight, if any
	// Version is the [links.Version] of the release that created the link, or zero if the link
	// has no version.
	Version int

	note string
}

// Note returns "" unless the link was parsed with an older version or none. It then tells the user
// that the run may have changed, and lists the settings that [ParseLink] had to translate.
func (l Link) Note() string { return l.note }

// NewLink returns the link to the run that [lab.Run] produces for a built-in scenario, protocol and
// seed.
func NewLink(scenario, protocol string, seed uint64) Link {
	return Link{Scenario: scenario, Protocol: protocol, Seed: seed, Version: links.Version}
}

const linkExample = "leader-crash/raft/7?v=8"

// maxLink is the maximum length of a link. Browsers accept URLs of at least 64,000 characters.
const maxLink = 32_000

// ParseLink parses and validates a link. It also accepts a full URL whose fragment is a link.
// It translates the settings of a link from an earlier release; see [Link.Note].
func ParseLink(text string) (l Link, err error) {
	if len(text) > maxLink {
		return l, fmt.Errorf("link: too long (%d characters); the maximum is %d", len(text), maxLink)
	}
	// a fault's binding key may contain '#'
	if before, after, found := strings.Cut(text, "#"); found && !strings.Contains(before, "faults=") {
		text = after
	}
	path, query, _ := strings.Cut(strings.TrimSpace(text), "?")
	words := strings.Split(path, "/")
	if len(words) != 3 {
		return l, fmt.Errorf("link: %.80q is not of the form scenario/protocol/seed, such as %s", path, linkExample)
	}
	l.Scenario, l.Protocol = words[0], words[1]
	if l.Seed, err = strconv.ParseUint(words[2], 10, 64); err != nil {
		return l, fmt.Errorf("link: seed: invalid value %.40q; want a non-negative integer, as in %s", words[2], linkExample)
	}
	var faults string
	seen := make(map[string]bool)
	for parameter := range strings.SplitSeq(query, "&") {
		if query == "" {
			break
		}
		name, value, _ := strings.Cut(parameter, "=")
		if seen[name] {
			return l, fmt.Errorf("link: %s: specified more than once", name)
		}
		seen[name] = true
		switch name {
		case "v":
			if l.Version, err = links.ParseVersion(value); err != nil {
				return l, fmt.Errorf("link: %w", err)
			}
		case "at":
			l.At = value
		case "path":
			l.Path = value
		case "set":
			l.Set = splitSettings(value)
		case "faults":
			faults = value
		default:
			return l, fmt.Errorf("link: unknown parameter %.40q; want at=POSITION, set=SETTINGS, faults=FAULTS or path=slowest", name)
		}
	}
	l.Set, faults, l.note = links.Migrate(l.Version, l.Set, faults)
	if seen["faults"] {
		if l.Faults, err = ParseFaults(faults); err != nil {
			return l, fmt.Errorf("link: faults: %w", err)
		}
	}
	return l, l.Validate()
}

// splitSettings splits a list of settings at semicolons, but keeps the "faults" setting intact even
// though it also uses semicolons as separators. We can tell the two apart because a fault's kind is
// followed by a comma, whereas a setting's name is followed by an equals sign.
func splitSettings(text string) (settings []string) {
	for part := range strings.SplitSeq(text, ";") {
		name, _, _ := strings.Cut(part, "=")
		if last := len(settings) - 1; last >= 0 && strings.HasPrefix(settings[last], "faults=") && strings.Contains(name, ",") {
			settings[last] += ";" + part
		} else {
			settings = append(settings, part)
		}
	}
	return settings
}

// ParseFaults parses a list of faults in the form that links use.
func ParseFaults(text string) (faults sim.Schedule, err error) {
	for one := range strings.SplitSeq(text, ";") {
		f, err := sim.ParseFault(one)
		if err != nil {
			return nil, fmt.Errorf("fault %d: %w", len(faults)+1, err)
		}
		faults = append(faults, f)
	}
	return faults, faults.Validate()
}

// Validate returns an error if the link does not identify a run, or if its position or path is
// malformed.
func (l Link) Validate() error {
	if _, _, err := l.resolve(); err != nil {
		return fmt.Errorf("link: %w", err)
	}
	if err := CheckPosition(l.At); err != nil {
		return fmt.Errorf("link: at: %w", err)
	}
	if l.Path != "" && !pathName.MatchString(l.Path) {
		return fmt.Errorf("link: path: invalid path name %.60q; use slowest, or copy a link from the Plots page", l.Path)
	}
	return nil
}

// Unknown is the error returned when a link names a scenario or protocol that is not built into
// this program.
type Unknown struct{ error }

// resolve looks up the link's scenario and protocol, and applies the link's settings.
func (l Link) resolve() (s lab.Scenario, p lab.Protocol, err error) {
	if s, err = lab.ByName(l.Scenario); err != nil {
		return s, p, Unknown{err}
	}
	if p, err = lab.ProtocolByName(l.Protocol); err != nil {
		return s, p, Unknown{err}
	}
	if s, err = s.With(l.Set...); err != nil {
		return s, p, fmt.Errorf("set: %w", err)
	}
	return s, p, s.Suits(p)
}

func (l Link) String() string {
	var parameters []string
	if l.Version != 0 {
		parameters = append(parameters, "v="+strconv.Itoa(l.Version))
	}
	if l.At != "" {
		parameters = append(parameters, "at="+l.At)
	}
	if len(l.Set) > 0 {
		parameters = append(parameters, "set="+strings.Join(l.Set, ";"))
	}
	if len(l.Faults) > 0 {
		parameters = append(parameters, "faults="+lab.LinkFaults(l.Faults))
	}
	if l.Path != "" {
		parameters = append(parameters, "path="+l.Path)
	}
	text := fmt.Sprintf("%s/%s/%d", l.Scenario, l.Protocol, l.Seed)
	if len(parameters) > 0 {
		text += "?" + strings.Join(parameters, "&")
	}
	return text
}

// Setting returns the scenario and protocol that the link identifies. The scenario includes the
// link's settings and faults.
func (l Link) Setting() (s lab.Scenario, p lab.Protocol, err error) {
	if s, p, err = l.resolve(); err == nil && len(l.Faults) > 0 {
		s, err = s.WithMoreFaults(l.Seed, l.Faults)
	}
	return s, p, err
}

// Record performs the run that the link identifies, and records all of its events.
func (l Link) Record() (*Run, error) {
	s, p, err := l.Setting()
	if err != nil {
		return nil, err
	}
	result, closeUp := lab.Record(s, p, l.Seed)
	return NewRun(result, closeUp, len(l.Faults)), nil
}

// Command returns the command line that opens the link in the player.
func (l Link) Command() string { return shell.Quorumlab("play", l.String()) }

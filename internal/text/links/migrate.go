package links

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"quorumlab/internal/text/names"
)

// mayHaveChanged begins the note for a link that does not have the current version.
var mayHaveChanged = fmt.Sprintf("This link does not have the current version (v=%d), so its run may have changed since the link was created.", Version)

// Migrate translates the settings and the faults parameter of a link with the given version, which
// is zero if the link has none. Unless the version is current, it also returns a note for the user.
func Migrate(version int, set []string, faults string) (newSet []string, newFaults, note string) {
	if version == Version {
		return set, faults, ""
	}
	m := migration{set: slices.Clone(set), faults: faults}
	m.dropRetired()
	if version == 0 {
		m.keepLastFaults()
		m.renameRegions()
		m.outlastBurst()
	}
	return m.set, m.faults, strings.Join(append([]string{mayHaveChanged}, m.changes...), " ")
}

// Retired lists the swarm fields that selected protocol variants up to release 0.15.
var Retired = []string{"probeFirst", "promiseLast", "slowRetransmit"}

// IsRetired reports whether a setting of the form name=value assigns a valid value to one of the
// [Retired] fields.
func IsRetired(setting string) bool {
	_, value, _ := strings.Cut(setting, "=")
	isBool := slices.Contains([]string{"true", "false", "on", "off"}, strings.ToLower(strings.TrimSpace(value)))
	return isBool && slices.Contains(Retired, nameOf(setting))
}

// migration holds the settings and faults that are being translated, and a sentence for each change.
type migration struct {
	set     []string
	faults  string
	changes []string
}

func (m *migration) report(format string, arguments ...any) {
	m.changes = names.AppendNew(m.changes, fmt.Sprintf(format, arguments...))
}

func nameOf(setting string) string {
	name, _, _ := strings.Cut(setting, "=")
	return strings.TrimSpace(name)
}

// last returns the index and value of the last setting with the given name, or -1 and "".
func (m *migration) last(name string) (index int, value string) {
	for i, setting := range slices.Backward(m.set) {
		if nameOf(setting) == name {
			_, value, _ = strings.Cut(setting, "=")
			return i, strings.TrimSpace(value)
		}
	}
	return -1, ""
}

func (m *migration) dropRetired() {
	var kept []string
	for _, setting := range m.set {
		if IsRetired(setting) {
			m.report("The setting %s no longer exists, and was ignored.", nameOf(setting))
		} else {
			kept = append(kept, setting)
		}
	}
	m.set = kept
}

// keepLastFaults removes all but the last faults setting, which replaced the others in version 1.
func (m *migration) keepLastFaults() {
	if last, _ := m.last("faults"); last > 0 {
		isFaults := func(setting string) bool { return nameOf(setting) == "faults" }
		m.set = slices.Concat(slices.DeleteFunc(slices.Clone(m.set[:last]), isFaults), m.set[last:])
	}
}

// keywordInOtherCase matches the keywords of the regions setting in any case. Version 1 accepted
// every spelling other than the keyword itself as the name of a region.
var keywordInOtherCase = regexp.MustCompile(`(?i)\b(cloud|none)\b`)

// renameRegions renames the regions that differ from a keyword only in case.
func (m *migration) renameRegions() {
	for i := range m.set {
		if nameOf(m.set[i]) != "regions" {
			continue
		}
		for _, name := range keywordInOtherCase.FindAllString(m.set[i], -1) {
			if name != strings.ToLower(name) {
				m.renameRegion(name)
			}
		}
	}
}

func (m *migration) renameRegion(name string) {
	word := regexp.MustCompile(`\b` + name + `\b`)
	all := strings.Join(m.set, ";")
	if !word.MatchString(all) {
		return // the region is listed twice, and already has its new name
	}
	// The suffix is a capital, because a target can omit "region:" only before a name in capitals.
	renamed := name + "X"
	for strings.Contains(all, renamed) {
		renamed += "X"
	}
	for i, setting := range m.set {
		if slices.Contains([]string{"regions", "leader", "faults"}, nameOf(setting)) {
			m.set[i] = word.ReplaceAllString(setting, renamed)
		}
	}
	m.faults = word.ReplaceAllString(m.faults, renamed)
	m.report("The region %s is now called %s.", name, renamed)
}

// burstEnd is the time at which the publisher of the burst setting stops.
const burstEnd = 6 * time.Second

// outlastBurst lengthens a duration that ends before the burst does, which version 1 allowed. A
// duration that precedes the burst in the list needs no change, because the burst extends it.
func (m *migration) outlastBurst() {
	burst, size := m.last("burst")
	duration, length := m.last("duration")
	if n, _ := strconv.Atoi(size); n <= 0 || duration < burst {
		return
	}
	if d, err := time.ParseDuration(length); err == nil && d > 0 && d < burstEnd {
		m.set[duration] = "duration=" + burstEnd.String()
		m.report("The duration was increased from %v to %v, so that the burst can finish.", d, burstEnd)
	}
}

// StepsNote returns the note for a step mode link that does not have the current version. The
// argument lists the commands that were skipped.
func StepsNote(skipped []string) string {
	switch len(skipped) {
	case 0:
		return mayHaveChanged
	case 1:
		return fmt.Sprintf("%s The command %q is no longer possible, and was skipped.", mayHaveChanged, skipped[0])
	}
	return fmt.Sprintf("%s The command %q and %d more are no longer possible, and were skipped.", mayHaveChanged, skipped[0], len(skipped)-1)
}

// leaseOldPrepare contains the commands of an example that existed up to release 0.15.
const leaseOldPrepare = "cluster+n=3+keepleader+reads=lease;timeout+server=3;drop;timeout+server=1;drop+from=1+to=2;deliver;" +
	"timeout+server=1;deliver+from=1+to=3;drop+from=3+to=1;crash+server=1;timeout+server=1;drop+from=1+to=3;" +
	"deliver+from=1+to=2+nth=2;deliver+from=2+to=1;drop+from=1+to=3;deliver+from=1+to=2+nth=2;deliver+from=2+to=1;" +
	"deliver+from=1+to=2;drop;timeout+server=3;deliver+only=(2,3);read+server=1"

// ExpandRemovedExample converts a step mode link to an example that no longer exists into a link
// with the example's commands. It returns any other link unchanged.
func ExpandRemovedExample(link string) string {
	words := strings.Split(link+"/", "/")
	if words[1] != "lease-old-prepare" || len(words) > 4 {
		return link
	}
	return "step/paxos/" + words[2] + "/" + leaseOldPrepare
}

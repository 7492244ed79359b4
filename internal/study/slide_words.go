package study

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quorumlab/lab"
	"quorumlab/sim"
)

// phrases complete "with ..." for a setting. Brackets mark the ending of a plural.
var phrases = map[string]string{
	"servers":           "%s server[s]",
	"duration":          "runs of %s",
	"latency":           "%s of latency",
	"loss":              "%s of the messages lost",
	"sync":              "syncs of %s",
	"cpu":               "%s of CPU time per message",
	"regions":           "regions “%s”",
	"leader":            "%s as the first leader",
	"clients":           "%s client[s]",
	"think":             "pauses of %s",
	"rate":              "%s request[s] a second",
	"read-share":        "%s reads",
	"value-size":        "values of %s byte[s]",
	"client-timeout":    "a client timeout of %s",
	"retries":           "%s retr[ies]",
	"client-backoff":    "a client back-off of %s",
	"election-timeout":  "an election timeout of %s",
	"heartbeat":         "a heartbeat every %s",
	"reads":             "%s reads",
	"write-quorum":      "a write quorum of %s",
	"terms":             "%s terms",
	"publish-rate":      "%s message[s] a second",
	"consumers":         "%s consumer[s]",
	"work-time":         "%s of work per message",
	"work-distribution": "%s times of work",
	"prefetch":          "a prefetch of %s",
	"lease":             "a lease of %s",
	"burst":             "a burst of %s message[s]",
	"queue-limit":       "a limit of %s message[s]",
	"overflow":          "“%s” on overflow",
	"partitions":        "%s partition[s]",
	"commit-interval":   "a commit every %s",
	"acks":              "acks “%s”",
	"min-insync":        "at least %s in-sync replica[s]",
}

var (
	singular = strings.NewReplacer("[s]", "", "[ies]", "y")
	plural   = strings.NewReplacer("[s]", "s", "[ies]", "ies")

	durationUnit = regexp.MustCompile(`(\d)(ns|us|µs|ms|s|%)($|[^a-zA-Z0-9])`)
	innerCapital = regexp.MustCompile(`[a-z][A-Z]`)
)

// spaced puts a space between each number and its unit.
func spaced(text string) string {
	return strings.ReplaceAll(durationUnit.ReplaceAllString(text, "$1 $2$3"), " us", " µs")
}

// words returns a value as a figure shows it beside the label of its axis.
func (v Variable) words(one value) string {
	if one.words != "" && !v.isNumeric() {
		return one.words
	}
	return spaced(v.show(one))
}

// phrase returns a value as it follows "with": "5 servers". It is empty if the variable is not set.
func (v Variable) phrase(one value) string {
	text := v.words(one)
	switch format, known := phrases[v.name]; {
	case !v.isSet():
		return ""
	case v.setting && v.name == faultsName && !v.isNumeric():
		return text
	case v.setting && v.name == "regions" && text == "none":
		return "one data centre"
	case v.setting && known && text == "1":
		return fmt.Sprintf(singular.Replace(format), text)
	case v.setting && known:
		return fmt.Sprintf(plural.Replace(format), text)
	case text == "on" || text == "off":
		return v.label + " " + text
	case v.isNumeric():
		return v.axisLabel() + " at " + text
	}
	return v.label + " “" + text + "”"
}

func (v Variable) axisLabel() string {
	if !v.isNumeric() {
		return v.label
	}
	return cmp.Or(v.slideLabel, v.label)
}

// where returns the values of a position as they follow "with".
func (t *Table) where(at position) string {
	s := t.plan.study
	return strings.TrimSuffix(s.Vary.phrase(at.vary)+" and "+s.By.phrase(at.by), " and ")
}

func byNumber(a, b value) int { return cmp.Compare(a.number, b.number) }

// inWords replaces the name of a percentile in a label of its measure.
func inWords(m Measure, label string) string {
	if m.quantile == 0.5 {
		return strings.Replace(label, m.name, "median", 1)
	}
	return label
}

// wordFaults gives each value of the setting "faults" a name that needs no heading.
func (v *Variable) wordFaults(all [][]faultFields, differing []faultField) {
	for i, faults := range all {
		var labels []string
		for index, f := range faults {
			var details []string
			for _, name := range f.names {
				if slices.Contains(differing, faultField{index, name}) && !f.isInLabel(name) {
					details = append(details, fieldInWords(name, f.values[name]))
				}
			}
			labels = append(labels, withUnit(f.Label(), strings.Join(details, ", ")))
		}
		v.values[i].words = cmp.Or(strings.Join(labels, " and "), "no fault")
	}
	for i, one := range v.values {
		if slices.IndexFunc(v.values, func(other value) bool { return other.words == one.words }) < i {
			v.values[i].words = one.text
		}
	}
}

func fieldInWords(name, text string) string {
	switch name {
	case "start":
		name = "from"
	case "length":
		name = "for"
	case "target":
		name = "at"
	}
	return fieldName(name) + " " + spaced(text)
}

// fieldName turns "perSync" into "per sync".
func fieldName(name string) string {
	return innerCapital.ReplaceAllStringFunc(name, func(pair string) string { return pair[:1] + " " + strings.ToLower(pair[1:]) })
}

// setupInWords returns what all points have in common, the most important first.
func (t *Table) setupInWords() (parts []string) {
	s := t.plan.study
	if len(t.Protocols) == 1 {
		parts = append(parts, t.newCurve(0, "").Name)
	}
	if s.Scenario.Vary != nil {
		return append(parts, "random setups and faults")
	}
	for _, describe := range []func(lab.Scenario) string{describeServers, t.faultsInWords, describeLoad} {
		if text := t.shared(describe); text != "" {
			parts = append(parts, text)
		}
	}
	for _, setting := range t.fixedSettings(t.plan.positions[0].scenario) {
		name, text, _ := strings.Cut(setting, "=")
		v := Vary(name, text)
		parts = append(parts, v.phrase(v.values[0]))
	}
	for _, v := range t.variables() {
		if v.shared != "" {
			parts = append(parts, spaced(fieldName(strings.ReplaceAll(v.shared, "=", " "))))
		}
	}
	return parts
}

func (t *Table) faultsInWords(s lab.Scenario) string {
	if t.plan.study.variesFaults() { // the axis names them
		return ""
	}
	var each []string
	for i := range min(t.Seeds, DefaultSeeds) {
		var labels []string
		for _, f := range faultsOf(s, t.plan.study.FirstSeed+uint64(i)) {
			labels = append(labels, f.Label()+spanInWords(f))
		}
		each = append(each, strings.Join(labels, " and "))
	}
	const longest = 60
	if each = distinct(each); len(each) == 1 && each[0] != "" && len(each[0]) <= longest {
		return each[0]
	}
	return strings.TrimPrefix(t.describeFaults(s), faultsPrefix)
}

func spanInWords(f sim.Fault) string {
	if start, end := f.Window(); end > start {
		return " for " + durationText(milliseconds(end-start))
	}
	return ""
}

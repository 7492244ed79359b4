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

// phrases maps each setting to a format string for a phrase that can follow "with". Square brackets
// mark plural endings.
var phrases = map[string]string{
	"servers":           "%s server[s]",
	"duration":          "runs of %s",
	"latency":           "a network latency of %s",
	"loss":              "%s message loss",
	"sync":              "disk syncs of %s",
	"cpu":               "%s of CPU time per message",
	"regions":           "%s",
	"leader":            "%s as the first leader",
	"clients":           "%s client[s]",
	"think":             "a think time of %s",
	"rate":              "%s request[s] per second",
	"read-share":        "%s reads",
	"value-size":        "values of %s byte[s]",
	"client-timeout":    "a client timeout of %s",
	"retries":           "%s retr[ies]",
	"client-backoff":    "a client back-off of %s",
	"election-timeout":  "an election timeout of %s",
	"heartbeat":         "a heartbeat every %s",
	"reads":             "%s reads",
	"write-quorum":      "a write quorum of %s",
	"terms":             "terms set to “%s”",
	"publish-rate":      "%s message[s] per second",
	"consumers":         "%s consumer[s]",
	"work-time":         "%s of work per message",
	"work-distribution": "%s work times",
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

// nouns maps a setting to a noun phrase that can follow "the", if the setting's label is
// unsuitable.
var nouns = map[string]string{
	"servers":          "number of servers",
	"loss":             "message loss rate",
	"clients":          "number of clients",
	"rate":             "number of requests per second",
	"value-size":       "value size in bytes",
	"retries":          "number of retries",
	"election-timeout": "election timeout",
	"publish-rate":     "number of messages published per second",
	"consumers":        "number of consumers",
	"burst":            "number of messages in the burst",
	"partitions":       "number of partitions",
	"latency":          "network latency",
}

// distributions lists the rewrite rules that convert a distribution's syntax to words. The rule for
// mixtures comes last, because a mixture contains other distributions.
var distributions = []struct {
	text  *regexp.Regexp
	words string
}{
	{regexp.MustCompile(`\bconstant\(([^(),]+)\)`), "$1"},
	{regexp.MustCompile(`\buniform\(([^(),]+),([^(),]+)\)`), "$1 to $2"},
	{regexp.MustCompile(`\bexponential\(([^(),]+)\)`), "$1 on average [exponential]"},
	{regexp.MustCompile(`\blognormal\(([^(),]+),([^(),]+)\)`), "about $1 [log-normal; σ $2]"},
	{regexp.MustCompile(`\bnormal\(([^(),]+),([^(),]+)\)`), "$1 ± $2"},
	{regexp.MustCompile(`\bpareto\(([^(),]+),([^(),]+)\)`), "$1 or more [Pareto; shape $2]"},
	{regexp.MustCompile(`\bmixture\(([^(),]+),([^(),]+),([^(),]+)\)`), "$1, or $3 with probability $2"},
}

var (
	hiddenBrackets = regexp.MustCompile(`\[(exponential|log-normal|Pareto)(?:;( [^\]]+))?\]`)
	rateInBrackets = regexp.MustCompile(`\([^(),]+ per [a-z]+\)`)
	bareRole       = regexp.MustCompile(`(^|the |a |[^ ]+ )(leader|follower|majority|minority)\b`)
)

// spaced formats a setting's value for display. It inserts a space between each number and its
// unit, and describes distributions in words.
func spaced(text string) string {
	for _, d := range distributions {
		text = d.text.ReplaceAllString(text, d.words)
	}
	text = hiddenBrackets.ReplaceAllStringFunc(text, strings.NewReplacer("[", "(", "]", ")", ";", ",").Replace)
	return strings.ReplaceAll(durationUnit.ReplaceAllString(text, "$1 $2$3"), " us", " µs")
}

// words formats a value for use as a tick label or legend entry.
func (v Variable) words(one value) string {
	if one.words != "" && !v.isNumeric() {
		return one.words
	}
	if v.setting && v.name == "regions" {
		return regionsInWords(one.text)
	}
	isRandom := func(other value) bool {
		return strings.Contains(other.text, "(") && !strings.HasPrefix(other.text, "constant(")
	}
	if v.setting && v.name != faultsName && !isRandom(one) && slices.ContainsFunc(v.values, isRandom) {
		return "exactly " + spaced(v.show(one))
	}
	return spaced(v.show(one))
}

// regionsInWords describes a value of the "regions" setting in words.
func regionsInWords(text string) string {
	places, roundTrip, hasRoundTrip := strings.Cut(text, ":")
	servers, clients, hasClients := strings.Cut(places, "/")
	words := "servers in " + list(strings.Split(servers, "+"))
	switch servers {
	case "none":
		words = "one data centre"
	case "cloud":
		words = "five regions on three continents"
	}
	if hasRoundTrip {
		words += " (round trip " + spaced(roundTrip) + ")"
	}
	if hasClients {
		words += ", clients in " + list(strings.Split(clients, "+"))
	}
	return words
}

// withArticles inserts articles into a fault's label so that it can be used in a sentence. For
// example, "leader down" becomes "the leader down".
func withArticles(label string) string {
	return bareRole.ReplaceAllStringFunc(label, func(match string) string {
		parts := bareRole.FindStringSubmatch(match)
		switch before, role := parts[1], parts[2]; {
		case before == "the " || before == "a ":
			return match
		case role == "leader":
			return before + "the leader"
		default:
			return before + "a " + role
		}
	})
}

// phrase describes a value in a form that can follow "with", such as "5 servers". It returns "" if
// the variable is not set.
func (v Variable) phrase(one value) string {
	text := v.words(one)
	switch format, known := phrases[v.name]; {
	case !v.isSet():
		return ""
	case v.grouping != "":
		return v.grouping.phrase(one.text)
	case v.setting && v.name == faultsName && !v.isNumeric():
		return cmp.Or(one.phrase, withArticles(text))
	case v.setting && v.name == faultsName && one.phrase != "":
		return one.phrase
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

// noun returns a noun phrase for the variable that can follow "the".
func (v Variable) noun() string {
	if noun, ok := nouns[v.name]; ok && v.setting {
		return noun
	}
	if !v.setting {
		return "value of “" + v.label + "”"
	}
	return v.axisLabel()
}

func (v Variable) axisLabel() string {
	if v.setting && v.name == "election-timeout" { // the setting's label describes its range, which is too much detail here
		return v.noun()
	}
	if !v.isNumeric() {
		return v.label
	}
	return cmp.Or(v.slideLabel, v.label)
}

// where describes the variables' values at a position, in a form that can follow "with".
func (t *Table) where(at position) string {
	s := t.plan.study
	return strings.TrimSuffix(s.Vary.phrase(at.vary)+" and "+s.By.phrase(at.by), " and ")
}

func byNumber(a, b value) int { return cmp.Compare(a.number, b.number) }

// inWords replaces "p50" with "median" in a label for metric m.
func inWords(m Measure, label string) string {
	if m.quantile == 0.5 {
		// This does nothing if the label names no percentile, as on a distribution's axis.
		return strings.Replace(label, "p50", "median", 1)
	}
	return label
}

// wordFaults assigns each value of the "faults" setting a self-explanatory name for figures, and a
// phrase for sentences.
func (v *Variable) wordFaults(all [][]faultFields, differing []faultField) {
	for i, faults := range all {
		var labels, phrases []string
		for index, f := range faults {
			var details []string
			for _, name := range f.names {
				if slices.Contains(differing, faultField{index, name}) && !f.isInLabel(name) {
					details = append(details, fieldInWords(name, f.values[name]))
				}
			}
			labels = append(labels, withUnit(f.Label(), strings.Join(details, ", ")))
			phrase := withArticles(labels[index])
			if !slices.Contains(differing, faultField{index, "length"}) {
				phrase += spanInWords(f.Fault)
			}
			phrases = append(phrases, phrase)
		}
		v.values[i].phrase = strings.Join(phrases, " and ")
		v.values[i].words = cmp.Or(strings.Join(labels, " and "), "no fault")
	}
	for i, one := range v.values {
		if slices.IndexFunc(v.values, func(other value) bool { return other.words == one.words }) < i {
			v.values[i].words, v.values[i].phrase = one.text, ""
		}
	}
	v.sharedWords = sharedInWords(all, differing)
}

// sharedInWords describes the fault parameters that stay the same when a study varies its faults,
// and that the axis labels therefore omit. It lists the start time and length if all faults share
// them, followed by the remaining fields of each kind of fault.
func sharedInWords(all [][]faultFields, differing []faultField) (clauses []string) {
	faults := slices.Concat(all...)
	isShared := func(name string) bool {
		differs := func(f faultFields) bool { return f.values[name] == "" || f.values[name] != faults[0].values[name] }
		return (name == "start" || name == "length") && !slices.ContainsFunc(faults, differs)
	}
	var times []string
	for _, name := range faults[0].names {
		if isShared(name) {
			verb := map[string]string{"start": "begin at ", "length": "last "}[name]
			times = append(times, verb+spaced(faults[0].values[name]))
		}
	}
	if len(times) > 0 {
		clauses = append(clauses, "faults "+list(times))
	}
	for _, one := range all {
		for index, f := range one {
			var details []string
			for _, name := range f.names {
				if !isShared(name) && !f.isInLabel(name) && !slices.Contains(differing, faultField{index, name}) {
					details = append(details, fieldInWords(name, f.values[name]))
				}
			}
			clause := withUnit(strings.ReplaceAll(f.Kind(), "-", " "), strings.Join(details, ", "))
			if len(details) > 0 && !slices.Contains(clauses, clause) {
				clauses = append(clauses, clause)
			}
		}
	}
	return clauses
}

func fieldInWords(name, text string) string {
	if unit, isRate := strings.CutPrefix(fieldName(name), "per "); isRate {
		return spaced(text) + " per " + unit
	}
	switch name {
	case "start":
		name = "from"
	case "length":
		name = "for"
	case "target":
		name, text = "at", withArticles(text)
	}
	return fieldName(name) + " " + spaced(text)
}

// fieldName converts a camel-case field name to words. For example, "perSync" becomes "per sync".
func fieldName(name string) string {
	return innerCapital.ReplaceAllStringFunc(name, func(pair string) string { return pair[:1] + " " + strings.ToLower(pair[1:]) })
}

const withoutFaults = "no faults"

func lengthInWords(s lab.Scenario) string { return "runs of " + durationText(milliseconds(s.Duration)) }

// sharedFault describes the faults that all positions share, for use in a title. It returns "" if
// there are no such faults or the description is too long. It also returns "" if the study has a
// custom title, because the finding must then fit on one line.
func (t *Table) sharedFault() string {
	const maxLength = 45
	s := t.plan.study
	if s.Scenario.Vary != nil || s.variesFaults() || s.Title != "" {
		return ""
	}
	if text := withArticles(t.shared(t.sameFaults)); len(text) <= maxLength {
		return text
	}
	return ""
}

func (t *Table) faultsInWords(s lab.Scenario) string {
	if t.plan.study.variesFaults() { // the axis already names the faults
		return ""
	}
	const maxLength = 60
	if text := t.sameFaults(s); text != "" && len(text) <= maxLength {
		return text
	}
	text := t.describeFaults(s)
	losesMessages := func(at position) bool { return at.scenario.World.Network.Loss > 0 }
	if text == withoutFaults && slices.ContainsFunc(t.plan.positions, losesMessages) {
		return ""
	}
	return strings.TrimPrefix(text, faultsPrefix)
}

// sameFaults describes the scenario's faults if its first seeds, up to DefaultSeeds, all produce
// the same description. It returns "" otherwise.
func (t *Table) sameFaults(s lab.Scenario) string {
	var each []string
	for i := range min(t.Seeds, DefaultSeeds) {
		var labels []string
		for _, f := range faultsOf(s, t.plan.study.FirstSeed+uint64(i)) {
			labels = append(labels, f.Label()+spanInWords(f))
		}
		each = append(each, strings.Join(labels, " and "))
	}
	if each = distinct(each); len(each) == 1 {
		return each[0]
	}
	return ""
}

func spanInWords(f sim.Fault) string {
	if start, end := f.Window(); end > start {
		return " for " + durationText(milliseconds(end-start))
	}
	return ""
}

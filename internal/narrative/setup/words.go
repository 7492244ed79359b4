package setup

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"quorumlab/internal/measure/served"
	"quorumlab/internal/text/digits"
	"quorumlab/internal/text/names"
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
	"value-size":        "values of %s",
	"client-timeout":    "a client timeout of %s",
	"retries":           "%s retr[ies]",
	"client-backoff":    "a client back-off of %s",
	"election-timeout":  "a minimum election timeout of %s",
	"election-spread":   "an election timeout range of %s",
	"measure-during":    "measurements %s",
	"heartbeat":         "a heartbeat every %s",
	"reads":             "%s reads",
	"snapshot-every":    "snapshot-every=%s",
	"snapshot-keep":     "snapshot-keep=%s",
	"write-quorum":      "a write quorum of %s",
	"terms":             "terms set to “%s”",
	"publish-rate":      "%s message[s] per second",
	"consumers":         "%s consumer[s]",
	"work-time":         "%s of work per message",
	"work-distribution": "%s work times",
	"prefetch":          "a prefetch of %s",
	"lease":             "a message lease of %s",
	"burst":             "a burst of %s message[s]",
	"queue-limit":       "a limit of %s message[s]",
	"overflow":          "“%s” on overflow",
	"partitions":        "%s partition[s]",
	"commit-interval":   "a commit every %s",
	"acks":              "acks=%s",
	"min-insync":        "at least %s in-sync replica[s]",
}

var (
	singular = strings.NewReplacer("[s]", "", "[ies]", "y")
	plural   = strings.NewReplacer("[s]", "s", "[ies]", "ies")
)

// Phrase describes a setting in a form that can follow "with", such as "5 servers". The value comes from
// [Value].
func Phrase(setting, value string) string {
	_, notNumeric := strconv.ParseFloat(strings.TrimSuffix(value, " %"), 64)
	switch format, isKnown := phrases[setting]; {
	case isKnown && value == "1":
		return fmt.Sprintf(singular.Replace(format), value)
	case isKnown:
		return fmt.Sprintf(plural.Replace(format), value)
	case value == "on" || value == "off" || notNumeric == nil:
		return Label(setting) + " " + value
	}
	return Label(setting) + " “" + value + "”"
}

// slideLabels overrides the labels of the settings that are too technical for a slide.
var slideLabels = map[string]string{
	"election-timeout": "minimum election timeout",
	"latency":          "one-way network latency",
	"pre-vote":         "PreVote",
	"check-quorum":     "CheckQuorum",
	"backoff":          "election back-off",
	"reorder-buffer":   "reorder buffer",
	"early-requests":   "early requests",
	"additions":        "protocol extensions",
	"push":             "push delivery",
	"flush":            "flushing",
	"lease":            "message lease",
}

// Label returns the name of a setting in a figure.
func Label(setting string) string {
	known, _ := Lookup(setting)
	return cmp.Or(slideLabels[setting], known.Label, setting)
}

// Lookup returns the setting with the given name, and reports whether there is one.
func Lookup(name string) (lab.Setting, bool) {
	all := lab.AllSettings()
	i := slices.IndexFunc(all, func(s lab.Setting) bool { return s.Name == name })
	if i < 0 {
		return lab.Setting{}, false
	}
	return all[i], true
}

// Value formats the value of a setting for a figure.
func Value(setting, text string) string {
	switch setting {
	case "regions":
		return regionsInWords(text)
	case served.DuringSetting:
		return MeasuredSpan(text)
	case "value-size":
		return text + " bytes"
	}
	return Spaced(text)
}

var durationUnit = regexp.MustCompile(`(\d)(ns|us|µs|ms|s|%)($|[^a-zA-Z0-9])`)

// Spaced formats a setting's value for display. It inserts a space between each number and its
// unit, converts minutes to seconds, and describes distributions in words.
func Spaced(text string) string {
	var distribution sim.Distribution
	if strings.HasSuffix(text, ")") && distribution.UnmarshalText([]byte(text)) == nil {
		_, long := distribution.Describe()
		return long
	}
	if d, err := time.ParseDuration(text); err == nil && d >= time.Minute {
		return digits.ExactDuration(d)
	}
	return durationUnit.ReplaceAllStringFunc(text, func(quantity string) string {
		return quantity[:1] + " " + strings.Replace(quantity[1:], "us", "µs", 1)
	})
}

// regionsInWords describes a value of the "regions" setting in words.
func regionsInWords(text string) string {
	places, roundTrip, hasRoundTrip := strings.Cut(text, ":")
	servers, clients, hasClients := strings.Cut(places, "/")
	words := "servers in " + names.Join(strings.Split(servers, "+"), "and")
	switch servers {
	case "none":
		words = "one data centre"
	case "cloud":
		words = "five regions on three continents"
	}
	if hasRoundTrip {
		words += " (round trip " + Spaced(roundTrip) + ")"
	}
	if hasClients {
		words += ", clients in " + names.Join(strings.Split(clients, "+"), "and")
	}
	return words
}

// MeasuredSpan describes a value of the measure-during setting, as in "from 1 s to 3 s".
func MeasuredSpan(value string) string {
	during, _ := served.ParseDuring(value)
	seconds := func(at time.Duration) string { return fmt.Sprintf("%.6g s", at.Seconds()) }
	switch {
	case during.Faults:
		return "during the faults"
	case during == served.WholeRun:
		return "over the whole run"
	case during.End == served.Forever:
		return "from " + seconds(during.Start) + " on"
	}
	return "from " + seconds(during.Start) + " to " + seconds(during.End)
}

const cloudRegions = "cloud regions (VA: Virginia, CA: California, OR: Oregon, IR: Ireland, JP: Japan)"

// assignmentInWords describes a setting that has the form name=value.
func assignmentInWords(assignment string) string {
	name, text, _ := strings.Cut(assignment, "=")
	if known, ok := Lookup(name); ok {
		if canonical, number, err := known.Parse(text); err == nil && known.Unit == "%" {
			text = strconv.FormatFloat(number, 'f', -1, 64) + "%"
		} else if err == nil {
			text = canonical
		}
	}
	words := WithoutArticle(Phrase(name, Value(name, text)))
	if name == "latency" {
		words = "one-way " + words
	}
	if name == "regions" && strings.HasPrefix(text, "cloud") { // explains the names of the regions on an axis
		words = strings.Replace(words, regionsInWords("cloud"), cloudRegions, 1)
	}
	return words
}

// Milliseconds formats a number of milliseconds, as in "20 ms" or "1.5 s".
func Milliseconds(ms float64) string {
	if ms >= 1000 {
		return fmt.Sprintf("%.6g s", ms/1000)
	}
	return fmt.Sprintf("%.6g ms", ms)
}

func duration(d time.Duration) string { return Milliseconds(digits.Milliseconds(d)) }

// between formats a range, such as "5–10 ms". If both ends have the same unit, it appears only once.
func between(low, high time.Duration) string {
	from, to := duration(low), duration(high)
	if number, unit, _ := strings.Cut(from, " "); strings.HasSuffix(to, " "+unit) {
		from = number
	}
	return from + "–" + to
}

// WithoutArticle removes the indefinite article from the start of a phrase, for use in a label.
func WithoutArticle(phrase string) string {
	return strings.TrimPrefix(strings.TrimPrefix(phrase, "a "), "an ")
}

// Capitalised converts the first letter of a text to upper case.
func Capitalised(text string) string {
	first, size := utf8.DecodeRuneInString(text)
	return string(unicode.ToUpper(first)) + text[size:]
}

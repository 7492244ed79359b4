package topics

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// Setting is one entry in a topic's configuration.
type Setting struct {
	Name  string
	Value string
}

// Settings lists the settings that were explicitly configured for a topic.
type Settings []Setting

// Defaults returns every supported topic setting with its default value.
func Defaults() Settings {
	var all Settings
	for _, r := range rules {
		all = append(all, Setting{Name: r.name, Value: r.defaultValue})
	}
	return all
}

// Get returns the value of a setting, and reports whether it was set explicitly. If it was not, Get
// returns the default value.
func (s Settings) Get(name string) (value string, given bool) {
	for _, setting := range s {
		if setting.Name == name {
			return setting.Value, true
		}
	}
	r, _ := findRule(rules, name)
	return r.defaultValue, false
}

func (s Settings) has(name string) bool {
	_, given := s.Get(name)
	return given
}

// with returns a copy of s in which the named setting has the given value.
func (s Settings) with(name, value string) Settings {
	others := slices.DeleteFunc(slices.Clone(s), func(old Setting) bool { return old.Name == name })
	return append(others, Setting{Name: name, Value: value})
}

// appended returns a copy of s in which the comma-separated list named by more.Name also contains
// the elements of more.Value.
func (s Settings) appended(more Setting) Settings {
	value, _ := s.Get(more.Name)
	list := elements(value)
	for _, element := range elements(more.Value) {
		if !slices.Contains(list, element) {
			list = append(list, element)
		}
	}
	return s.with(more.Name, strings.Join(list, ","))
}

// subtracted returns a copy of s in which the comma-separated list named by less.Name no longer
// contains the elements of less.Value.
func (s Settings) subtracted(less Setting) Settings {
	value, _ := s.Get(less.Name)
	unwanted := elements(less.Value)
	list := slices.DeleteFunc(elements(value), func(element string) bool { return slices.Contains(unwanted, element) })
	return s.with(less.Name, strings.Join(list, ","))
}

// check rejects invalid or mutually inconsistent settings.
func (s Settings) check() Status {
	if status := s.checkEach(rules); status.failed() {
		return status
	}
	if s.number("min.compaction.lag.ms") > s.number("max.compaction.lag.ms") {
		return Refuse(InvalidConfig, "min.compaction.lag.ms is above max.compaction.lag.ms; lower it")
	}
	return Status{}
}

// checkEach rejects unknown, duplicate and invalid settings.
func (s Settings) checkEach(rules []rule) Status {
	for i, setting := range s {
		r, known := findRule(rules, setting.Name)
		switch {
		case !known:
			return Refuse(InvalidConfig, "the setting %.100q is not supported; leave it out", setting.Name)
		case s[:i].has(setting.Name):
			return Refuse(InvalidRequest, "%s is there twice", setting.Name)
		case !r.accepts.has(setting.Value):
			return Refuse(InvalidConfig, "%s is %.100q; want %s", r.name, setting.Value, r.accepts.want)
		}
	}
	return Status{}
}

// options holds the parsed form of the settings that affect behaviour. They are parsed in advance
// because every batch needs them.
type options struct {
	maxBatchBytes  int64
	deletes        bool          // cleanup.policy includes "delete"
	retentionBytes int64         // negative means no limit
	retention      time.Duration // negative means no limit

	logAppendTime bool  // timestamps are set by the server instead of the producer (KIP-32)
	maxEarly      int64 // maximum milliseconds by which a timestamp may precede the server's clock (KIP-937)
	maxLate       int64 // maximum milliseconds by which a timestamp may be ahead of the server's clock

	compacted  bool // cleanup.policy includes "compact"
	compaction compactionOptions
}

// options parses the settings, which must already have passed check.
func (s Settings) options() options {
	timestampType, _ := s.Get("message.timestamp.type")
	policy, _ := s.Get("cleanup.policy")
	o := options{
		maxBatchBytes:  s.number("max.message.bytes"),
		deletes:        slices.Contains(elements(policy), "delete"),
		retentionBytes: -1,
		retention:      -1,
		logAppendTime:  timestampType == "LogAppendTime",
		maxEarly:       s.number("message.timestamp.before.max.ms"),
		maxLate:        s.number("message.timestamp.after.max.ms"),
		compacted:      slices.Contains(elements(policy), "compact"),
		compaction:     s.compactionOptions(),
	}
	if o.deletes {
		o.retentionBytes = s.number("retention.bytes")
	}
	if o.deletes && s.number("retention.ms") <= forever.Milliseconds() {
		o.retention = s.duration("retention.ms")
	}
	return o
}

func (s Settings) number(name string) int64 {
	text, _ := s.Get(name)
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

// forever caps duration settings, so that deadlines cannot overflow.
const forever = 50 * 365 * 24 * time.Hour

func (s Settings) duration(name string) time.Duration {
	milliseconds := min(s.number(name), forever.Milliseconds())
	return time.Duration(milliseconds) * time.Millisecond
}

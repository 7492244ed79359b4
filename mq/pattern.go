package mq

import (
	"strings"
	"unicode/utf8"
)

// checkPattern returns an error if pattern is not a valid binding pattern for the exchange type.
func (t ExchangeType) checkPattern(pattern string) *Error {
	if t == Headers {
		return checkArguments(pattern)
	}
	if err := checkKeyText("Pattern", pattern); err != nil {
		return err
	}
	switch t {
	case Topic:
		for word := range strings.SplitSeq(pattern, ".") {
			if len(word) > 1 && strings.ContainsAny(word, "*#") {
				return errorf(ErrBadPattern, "Pattern %q: * and # must be words of their own", pattern)
			}
		}
	case MQTT:
		return checkFilter(pattern)
	}
	return nil
}

// checkFilter validates an MQTT topic filter according to MQTT 5 §4.7.1 and §4.7.3.
func checkFilter(filter string) *Error {
	if filter == "" {
		return errorf(ErrBadPattern, "Pattern: must not be empty")
	}
	rest, more := filter, true
	for more {
		var level string
		level, rest, more = strings.Cut(rest, "/")
		if len(level) > 1 && strings.ContainsAny(level, "+#") {
			return errorf(ErrBadPattern, "Pattern %q: + and # must be levels of their own", filter)
		}
		if level == "#" && more {
			return errorf(ErrBadPattern, "Pattern %q: # must be the last level", filter)
		}
	}
	return nil
}

// checkKey returns an error if key is not a valid routing key for the exchange type.
func (t ExchangeType) checkKey(key string) *Error {
	if err := checkKeyText("Key", key); err != nil {
		return err
	}
	if t == MQTT && (key == "" || strings.ContainsAny(key, "+#")) {
		return errorf(ErrBadPattern, "Key %q: a topic name must not be empty or have + or #", key)
	}
	return nil
}

func (t ExchangeType) accepts(key string) bool { return t.checkKey(key) == nil }

func checkKeyText(field, text string) *Error {
	if len(text) > MaxNameBytes || !utf8.ValidString(text) || strings.Contains(text, "\x00") {
		return errorf(ErrBadPattern, "%s %q: must be UTF-8 of at most %d bytes without U+0000", field, text, MaxNameBytes)
	}
	return nil
}

// Matches reports whether a binding pattern matches a routing key. It always returns true for
// Fanout and Headers exchanges, which ignore routing keys.
func (t ExchangeType) Matches(pattern, key string) bool {
	switch t {
	case Direct:
		return pattern == key
	case Topic:
		index := newTrie(t)
		index.add(boundTarget{pattern: pattern})
		return len(index.match(nil, key)) > 0
	case MQTT:
		return matchFilter(pattern, key)
	}
	return true // Fanout and Headers ignore the key
}

// matchFilter reports whether an MQTT topic filter matches a topic. A filter that starts with a
// wildcard does not match topics that start with $ (MQTT 5 §4.7.2).
func matchFilter(filter, topic string) bool {
	startsWithWildcard := strings.HasPrefix(filter, "+") || strings.HasPrefix(filter, "#")
	if startsWithWildcard && strings.HasPrefix(topic, "$") {
		return false
	}
	return matchLevels(filter, topic)
}

// matchLevels compares filter and topic level by level. Note that "a/#" also matches "a" (MQTT 5
// §4.7.1.2).
func matchLevels(filter, topic string) bool {
	moreFilter, moreTopic := true, true
	for moreFilter && moreTopic {
		var f, t string
		f, filter, moreFilter = strings.Cut(filter, "/")
		if f == "#" {
			return true
		}
		t, topic, moreTopic = strings.Cut(topic, "/")
		if f != "+" && f != t {
			return false
		}
	}
	return !moreTopic && (!moreFilter || filter == "#")
}

package mq

import (
	"strings"
	"unicode/utf8"
)

// checkPattern returns an error if an exchange doesn't accept a pattern.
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

// checkFilter follows MQTT 5 §4.7.1 and §4.7.3.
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

// checkKey returns an error if an exchange doesn't accept the key of a message.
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

// Matches reports whether a binding's pattern matches a message's key.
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
	return true // Fanout
}

// matchFilter compares the texts level by level. Wildcards at the beginning don't match
// topics that begin with $ (MQTT 5 §4.7.2).
func matchFilter(filter, topic string) bool {
	if strings.HasPrefix(topic, "$") && (filter[0] == '+' || filter[0] == '#') {
		return false
	}
	return matchLevels(filter, topic)
}

// matchLevels compares all levels. "a/#" also matches "a" (MQTT 5 §4.7.1.2).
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

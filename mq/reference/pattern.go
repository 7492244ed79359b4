package reference

import (
	"slices"
	"strings"
	"unicode/utf8"

	"quorumlab/internal/queue/table"
	"quorumlab/mq"
)

// validPattern reports whether pattern is a valid binding pattern for the exchange type.
func validPattern(kind mq.ExchangeType, pattern string) bool {
	if kind == mq.Headers {
		arguments, rest, ok := table.Cut([]byte(pattern))
		mode, present := table.Find(arguments, "x-match")
		return ok && len(rest) == 0 && (!present || slices.Contains([]string{"all", "any", "all-with-x", "any-with-x"}, mode.String()))
	}
	if !validText(pattern) {
		return false
	}
	separator, wild := ".", "*#"
	if kind == mq.MQTT {
		separator, wild = "/", "+#"
	}
	parts := strings.Split(pattern, separator)
	for i, p := range parts {
		if (kind == mq.Topic || kind == mq.MQTT) && len(p) > 1 && strings.ContainsAny(p, wild) {
			return false
		}
		if kind == mq.MQTT && p == "#" && i < len(parts)-1 {
			return false
		}
	}
	return pattern != "" || kind != mq.MQTT
}

// validText reports whether text has a valid length and encoding for a routing key or pattern.
func validText(text string) bool {
	return len(text) <= mq.MaxNameBytes && utf8.ValidString(text) && !strings.ContainsRune(text, 0)
}

// matches reports whether a binding pattern matches a routing key. It uses simple recursion instead
// of a trie.
func matches(kind mq.ExchangeType, pattern, key string) bool {
	switch kind {
	case mq.Direct:
		return pattern == key
	case mq.Fanout:
		return true
	case mq.Topic:
		return matchParts(parts(pattern, "."), parts(key, "."), "*")
	}
	if key[0] == '$' && (pattern[0] == '+' || pattern[0] == '#') {
		return false
	}
	return matchParts(strings.Split(pattern, "/"), strings.Split(key, "/"), "+")
}

func parts(s, separator string) []string {
	if s == "" {
		return nil
	}
	return strings.Split(s, separator)
}

func matchParts(pattern, key []string, one string) bool {
	if len(pattern) == 0 {
		return len(key) == 0
	}
	if pattern[0] == "#" {
		return matchParts(pattern[1:], key, one) || len(key) > 0 && matchParts(pattern, key[1:], one)
	}
	return len(key) > 0 && (pattern[0] == one || pattern[0] == key[0]) && matchParts(pattern[1:], key[1:], one)
}

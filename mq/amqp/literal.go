package amqp

import (
	"slices"
	"strings"

	"quorumlab/internal/queue/table"
	"quorumlab/mq"
)

// RabbitMQ treats * and # as ordinary characters when they are part of a longer word, as in
// lang.c#. The queue rejects such topic patterns, and that cannot change because all replicas must
// behave identically. Bindings therefore use a pattern in which these characters are replaced by
// substitutes. A message keeps its routing key, and carries the substituted key as a hidden second
// key.
var substitutes = strings.NewReplacer("*", "\x01", "#", "\x02")

// withSubstitutes escapes each * and # that is part of a longer word in a routing key or pattern,
// and is therefore not a wildcard.
func withSubstitutes(text string) string {
	if !strings.ContainsAny(text, "*#") {
		return text
	}
	words := strings.Split(text, ".")
	for i, word := range words {
		if len(word) > 1 {
			words[i] = substitutes.Replace(word)
		}
	}
	return strings.Join(words, ".")
}

// addSubstitutes adds an escaped copy of each routing key that contains a literal * or # to the BCC
// header, so that the message matches escaped binding patterns. It reports whether it added any.
// The copies argument contains the keys from the CC and BCC headers.
func (p *properties) addSubstitutes(key string, copies []table.Value) bool {
	var added []table.Value
	add := func(key string) {
		if other := withSubstitutes(key); other != key {
			added = append(added, table.Text(other))
		}
	}
	add(key)
	for _, v := range copies {
		key, _ := v.Text()
		add(key)
	}
	if len(added) == 0 {
		return false
	}
	header, _ := table.Find(p.headers(), mq.HeaderBCC)
	hidden, _ := header.Array()
	p.setHeaders(table.Field{Name: mq.HeaderBCC, Value: table.Array(slices.Concat(hidden, added)...)})
	return true
}

package amqp

import (
	"slices"
	"strings"

	"quorumlab/mq"
	"quorumlab/mq/table"
)

// In RabbitMQ, * and # are ordinary characters inside a longer word, as in lang.c#. The queue
// refuses such topic patterns, and all its replicas must keep doing so. Therefore a binding gets
// the pattern with substitutes for them. A message keeps its key, and has the key with
// substitutes as a hidden second one.
var substitutes = strings.NewReplacer("*", "\x01", "#", "\x02")

// withSubstitutes replaces * and # in a key or pattern where they are no wildcards.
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

// addSubstitutes adds the keys with substitutes to the header BCC, and reports whether there are
// any. copies are the values of CC and BCC.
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

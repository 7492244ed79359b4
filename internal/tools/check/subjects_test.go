package check

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
)

func pick[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

func query(name string, in any) op  { return op{name: name, in: in, returnsValue: true} }
func update(name string, in any) op { return op{name: name, in: in} }

func (s state) number(key string) int {
	n, _ := s[key].(int)
	return n
}

func (s state) push(key string, value any) { s[key] = append(slices.Clip(list(s[key])), value) }

// serve implements a correct service for the operations that have the same meaning in every model.
func serve(s state, o *op) any {
	before, member := s[o.key], fmt.Sprint(o.key, " ", o.in)
	switch o.name {
	case "write":
		s[o.key] = o.in
	case "cas":
		if before == first(o.in) {
			s[o.key] = last(o.in)
		}
		return before == first(o.in)
	case "add":
		s[o.key] = s.number(o.key) + o.in.(int)
	case "incr":
		s[o.key] = s.number(o.key) + o.in.(int)
		return s[o.key]
	case "enqueue", "send":
		s.push(o.key, o.in)
		return len(list(before))
	case "dequeue":
		s[o.key] = list(before)[min(1, len(list(before))):]
		return first(before)
	case "drain":
		s[o.key] = nil
		return append([]any{}, list(before)...)
	case "poll":
		return first(list(before)[min(o.in.(int), len(list(before))):])
	case "receive":
		for _, value := range list(before) {
			if held := fmt.Sprint(" ", value); s[held] == nil {
				s[held] = "held"
				return value
			}
		}
		return nil
	case "acknowledge", "expire":
		held := s[member] == "held"
		if held {
			s[member] = map[string]any{"acknowledge": "gone"}[o.name]
		}
		return held
	case "insert", "remove", "contains":
		there := s[member] == true
		s[member] = o.name == "insert" || there && o.name == "contains"
		return there != (o.name == "insert")
	case "acquire", "release":
		succeeds := before == map[string]any{"release": o.in}[o.name]
		if succeeds {
			s[o.key] = map[string]any{"acquire": o.in}[o.name]
		}
		return succeeds
	}
	return before
}

func serveCounter(s state, o *op) any {
	s[o.key] = s.number(o.key)
	return serve(s, o)
}

// serveSet implements a set. It returns the elements sorted, as otherSets does for mutated responses.
func serveSet(s state, o *op) any {
	if o.name != "read" {
		s[o.key] = set(append(slices.Clip(list(s[o.key])), o.in))
	}
	return set(list(s[o.key]))
}

func set(values []any) []any {
	return slices.Compact(append([]any{}, slices.SortedFunc(slices.Values(values), func(a, b any) int { return a.(int) - b.(int) })...))
}

func otherSets(o op) (all []any) {
	for _, changed := range nearbyValues(o.out) {
		all = append(all, set(list(changed)))
	}
	return all
}

func serveTransaction(s state, o *op) any {
	var answers []any
	for _, step := range list(o.in) {
		key := list(step)[1].(string)
		switch first(step) {
		case "w":
			s[key] = last(step)
		case "append":
			s.push(key, last(step))
		default:
			step = []any{"r", key, s[key]}
		}
		answers = append(answers, step)
	}
	return answers
}

func transactionsOf(model, write string) *subject {
	return &subject{
		model: model, formats: allFormats, serve: serveTransaction,
		draw: func(r *rand.Rand, id int) op {
			step := func(value int) any {
				return pick(r, []any{"r", pick(r, "x", "y"), nil}, []any{write, pick(r, "x", "y"), value})
			}
			return query("txn", []any{step(2*id - 1), step(2 * id)})
		},
		wrong: func(o op) (all []any) {
			for i, step := range list(o.out) {
				values := nearbyValues(last(step))
				if write == "append" {
					values = nearbyValues(append([]any{}, list(last(step))...))
				}
				for _, value := range values {
					if _, isList := value.([]any); isList && len(list(value)) == 0 {
						value = nil
					}
					if first(step) == "r" {
						all = append(all, slices.Replace(slices.Clone(list(o.out)), i, i+1, any([]any{"r", list(step)[1], value})))
					}
				}
			}
			return all
		},
	}
}

func subjects() map[string]*subject {
	keyed := func(r *rand.Rand, o op) op {
		o.key = pick(r, "a", "b")
		return o
	}
	register := func(r *rand.Rand, id int) op {
		return pick(r, query("read", nil), query("read", nil), update("write", pick(r, id, 1)), query("cas", []any{r.IntN(3), id}))
	}
	growing := func(r *rand.Rand, id int) op { return pick(r, query("read", nil), update("add", pick(r, id, 1))) }
	return map[string]*subject{
		"register": {model: "register", formats: allFormats, serve: serve, draw: register},
		"kv":       {model: "kv", formats: allFormats, serve: serve, draw: func(r *rand.Rand, id int) op { return keyed(r, register(r, id)) }},
		"text": {
			model: "text", formats: []format{asLines, asArray, asEvents, asEDN},
			draw: func(r *rand.Rand, id int) op {
				return pick(r, query("read", nil), update("write", fmt.Sprint("w", id)), update("append", fmt.Sprint("a", id)))
			},
			serve: func(s state, o *op) any {
				text, _ := s[""].(string)
				s[""] = map[string]any{"read": text, "write": o.in, "append": fmt.Sprint(text, o.in)}[o.name]
				return text
			},
		},
		"counter": {model: "counter", formats: plainFormats, serve: serveCounter, draw: func(r *rand.Rand, _ int) op {
			return pick(r, query("read", nil), update("add", pick(r, 1, 1, -2)), query("add", 1), query("incr", pick(r, 1, 1, 3)))
		}},
		"counter of Jepsen": {model: "counter", formats: jepsenFormats, serve: serveCounter, draw: func(r *rand.Rand, id int) op { return keyed(r, growing(r, id)) }},
		"queue": {model: "queue", formats: allFormats, serve: serve, draw: func(r *rand.Rand, id int) op {
			return pick(r, update("enqueue", pick(r, id, 1)), query("dequeue", nil))
		}},
		"queue with drains": {model: "queue", formats: allFormats, serve: serve, draw: func(r *rand.Rand, id int) op {
			return pick(r, update("enqueue", id), update("enqueue", id), update("enqueue", id), query("dequeue", nil), query("drain", nil), query("drain", nil))
		}},
		"total-queue": {model: "total-queue", formats: allFormats, history: drainedQueue, verdict: totalQueueVerdict},
		"leased-queue": {model: "leased-queue", formats: plainFormats, serve: serve, draw: func(r *rand.Rand, id int) op {
			return pick(r, update("enqueue", id), query("receive", nil), query(pick(r, "acknowledge", "expire"), 1+r.IntN(2)))
		}},
		"log": {model: "log", formats: plainFormats, serve: serve, draw: func(r *rand.Rand, id int) op { return pick(r, query("send", id), query("poll", r.IntN(2))) }},
		"set": {model: "set", formats: allFormats, serve: serve, draw: func(r *rand.Rand, _ int) op { return query(pick(r, "insert", "remove", "contains"), r.IntN(2)) }},
		"set with whole reads": {model: "set", formats: allFormats, serve: serveSet, draw: func(r *rand.Rand, id int) op {
			return map[bool]op{true: update("add", 1), false: growing(r, id)}[id == 1]
		}, wrong: otherSets, allAnswers: true},
		"lock": {model: "lock", formats: allFormats, serve: serve, draw: func(r *rand.Rand, _ int) op { return query(pick(r, "acquire", "release"), pick(r, "p", "q")) }},
		"versioned-kv": {
			formats: []format{asPage}, allAnswers: true,
			draw: func(r *rand.Rand, id int) op {
				return pick(r, query("get", nil), query("put", []any{fmt.Sprint("v", id), r.IntN(2)}))
			},
			serve: func(s state, o *op) any {
				value, _ := s["value"].(string)
				if o.name == "get" {
					return []any{value, s.number("version")}
				}
				answer := "ErrVersion"
				if last(o.in) == s.number("version") {
					s["value"], s["version"], answer = first(o.in), s.number("version")+1, "OK"
				}
				return map[bool]string{true: "ErrMaybe", false: answer}[first(o.in) == "v2"]
			},
			wrong: func(o op) []any {
				if o.name == "get" {
					return []any{[]any{"v1", 1}, []any{first(o.out), last(o.out).(int) + 1}, []any{"", 0}}
				}
				return map[bool][]any{false: {"OK", "ErrVersion"}}[o.out == "ErrMaybe"]
			},
		},
		"list-append": transactionsOf("list-append", "append"),
		"rw-register": transactionsOf("rw-register", "w"),
		"bank": {
			model: "bank", formats: []format{asLines, asEvents, asEDN, asText}, verdict: bankVerdict,
			draw: func(r *rand.Rand, _ int) op {
				return pick(r, query("read", nil), query("read", nil), update("transfer", map[string]any{"amount": 1}))
			},
			serve: func(s state, o *op) any {
				s["moved"] = s.number("moved") + len(o.name)/len("transfer")
				return map[string]any{"a": 7 - s.number("moved"), "b": s.number("moved")}
			},
			wrong: func(o op) []any {
				return []any{map[string]any{"a": 4, "b": 4}, map[string]any{"a": 8, "b": -1}, map[string]any{"a": 7}, map[string]any{"a": 7, "c": 0}, map[string]any{}}
			},
		},
		"unique-ids": {
			formats: allFormats, draw: func(*rand.Rand, int) op { return query("generate", nil) },
			serve: func(s state, _ *op) any { return serve(s, &op{name: "incr", in: 1}) },
			verdict: func(h []op) string {
				return verdictOf(slices.ContainsFunc(h, completed), !anyPair(h, func(a, b op) bool { return completed(a) && completed(b) && a.call != b.call && a.out == b.out }))
			},
		},
		"echo": {
			formats: allFormats, draw: func(_ *rand.Rand, id int) op { return query("echo", fmt.Sprint("echo ", id)) }, serve: func(_ state, o *op) any { return o.in },
			verdict: func(h []op) string {
				return verdictOf(slices.ContainsFunc(h, completed), !slices.ContainsFunc(h, func(o op) bool { return completed(o) && o.in != o.out }))
			},
		},
		"broadcast":        {formats: markedFormats, history: converging("broadcast", serveSet), verdict: eventualSetVerdict, wrong: otherSets},
		"eventual-set":     {model: "g-set", formats: allFormats, history: unmarked(converging("add", serveSet)), verdict: eventualSetVerdict, wrong: otherSets},
		"eventual-counter": {model: "pn-counter", formats: markedFormats, history: converging("add", serveCounter), verdict: eventualCounterVerdict},
		"kafka":            {formats: markedFormats, history: kafkaHistory, verdict: kafkaVerdict, wrong: otherKafkaAnswers},
	}
}

func anyPair[T any](all []T, is func(a, b T) bool) bool {
	return slices.ContainsFunc(all, func(a T) bool { return slices.ContainsFunc(all, func(b T) bool { return is(a, b) }) })
}

func bankVerdict(h []op) string {
	var reads []map[string]any
	for _, o := range h {
		if completed(o) && o.returnsValue {
			reads = append(reads, o.out.(map[string]any))
		}
	}
	total := func(read map[string]any) (sum int) {
		for _, balance := range read {
			sum += balance.(int)
		}
		return sum
	}
	return verdictOf(len(reads) > 0, !anyPair(reads, func(a, b map[string]any) bool {
		return len(a) == 0 || a["b"] == -1 || total(a) != total(b) || !slices.Equal(slices.Sorted(maps.Keys(a)), slices.Sorted(maps.Keys(b)))
	}))
}

func drainedQueue(r *rand.Rand) []op {
	s := subject{serve: serve, allAnswers: true, draw: func(r *rand.Rand, id int) op {
		return pick(r, update("enqueue", id), update("enqueue", id), query("dequeue", nil))
	}}
	h, rest := s.valid(r), state{}
	for i := range h {
		serve(rest, &h[i])
	}
	return append(h, op{name: "drain", out: serve(rest, &op{name: "drain"}), returnsValue: true, call: 50_000, ret: 50_001, outcome: "ok"})
}

func totalQueueVerdict(h []op) string {
	sent, got := make(map[any]bool), make(map[any]bool)
	for _, o := range h {
		sent[o.in] = true
		if o.name == "dequeue" {
			got[o.out] = true
		}
		for _, value := range list(o.out) {
			got[value] = true
		}
	}
	sent[nil], got[nil] = true, true
	return verdictOf(true, maps.Equal(sent, got))
}

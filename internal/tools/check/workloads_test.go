package check

import (
	"math/rand/v2"
	"slices"
)

// converging returns a generator of eventually consistent histories. Each read sees any subset of the
// earlier additions, and two final reads see all of them.
func converging(add string, serve func(state, *op) any) func(r *rand.Rand) []op {
	return func(r *rand.Rand) (h []op) {
		for id := range 2 + r.IntN(5) {
			h = append(h, pick(r, update(add, pick(r, id+1, 1, -2)), update(add, id+1), query("read", nil)))
		}
		h[0] = update(add, 1)
		schedule(r, h, true)
		for client := range 2 {
			h = append(h, op{client: client, name: "read", returnsValue: true, call: 50_000 + client, ret: 50_010 + client, outcome: pick(r, "ok", "ok", "ok", "ok", "unknown"), mark: "final?"})
		}
		var applied []op
		for i := range h {
			o, seen := &h[i], state{}
			if o.name == add && (completed(*o) || o.outcome == "unknown" && r.IntN(2) == 0) {
				applied = append(applied, *o)
			}
			for _, earlier := range applied {
				if o.mark != "" || r.IntN(2) == 0 {
					serve(seen, &earlier)
				}
			}
			o.out = serve(seen, &op{name: "read"})
		}
		if !slices.ContainsFunc(h[len(h)-2:], completed) { // otherwise, the last successful read could be stale
			h[len(h)-1].outcome = "ok"
		}
		return h
	}
}

func unmarked(history func(r *rand.Rand) []op) func(r *rand.Rand) []op {
	return func(r *rand.Rand) []op {
		h := history(r)
		for i := range h {
			h[i].mark = ""
		}
		return h
	}
}

func eventualSetVerdict(h []op) string {
	reads := slices.DeleteFunc(slices.Clone(h), func(o op) bool { return o.name != "read" || !completed(o) })
	has := func(o op, value any) bool { return o.name == "read" && slices.Contains(list(o.out), value) }
	examined, correct := false, true
	for _, read := range reads {
		for _, value := range list(read.out) {
			examined = true
			correct = correct && slices.ContainsFunc(h, func(add op) bool { return add.in == value && add.outcome != "failed" && add.call < read.ret })
		}
		if read.mark == "" && slices.ContainsFunc(reads, func(later op) bool { return later.call > read.call }) {
			continue
		}
		for value := -2; value < 10; value++ {
			known := slices.ContainsFunc(h, func(o op) bool { return completed(o) && o.ret < read.call && (o.in == value || has(o, value)) })
			correct = correct && (!known || has(read, value))
		}
	}
	return verdictOf(examined, correct)
}

func eventualCounterVerdict(h []op) string {
	correct := true
	for _, read := range h {
		if read.name != "read" || !completed(read) {
			continue
		}
		sums := []int{0}
		for _, add := range h {
			if add.name != "add" || add.outcome == "failed" || add.call > read.ret {
				continue
			}
			for i := range sums {
				if !completed(add) || read.mark == "" {
					sums = append(sums, sums[i])
				}
				sums[i] += add.in.(int)
			}
		}
		value := read.out.(int)
		correct = correct && (slices.Contains(sums, value) || read.mark == "" && slices.Min(sums) < value && value < slices.Max(sums))
	}
	return verdictOf(true, correct)
}

// kafkaHistory returns sequential sends and polls on one key. Offsets have gaps, and polls lag behind.
func kafkaHistory(r *rand.Rand) (h []op) {
	var log []any
	positions, offset := map[int]int{}, 0
	for id := range 5 + r.IntN(8) {
		o := op{client: r.IntN(2), returnsValue: true, call: 1000 * id, ret: 1000*id + 500, outcome: "ok"}
		switch kind := r.IntN(7); {
		case kind < 3 || id == 0:
			offset += 1 + r.IntN(2)
			o.name, o.in, o.out = "send", []any{[]any{"send", "k", id}}, []any{[]any{"send", "k", []any{offset, id}}}
			if o.outcome = pick(r, "ok", "ok", "ok", "ok", "unknown", "failed"); o.outcome != "failed" {
				log = append(log, []any{offset, id})
			}
		case kind == 3: // after reassignment, the consumer may resume at any earlier position
			o.name, o.in, o.returnsValue = "assign", []any{"other"}, false
			h = append(h, o)
			o.in, o.call, o.ret = []any{"k"}, o.call+600, o.ret+200
			positions[o.client] = r.IntN(positions[o.client] + 1)
		default:
			records := log[positions[o.client]:min(len(log), positions[o.client]+r.IntN(4))]
			positions[o.client] += len(records)
			o.name, o.in, o.out = "poll", []any{[]any{"poll"}}, polled(records)
		}
		h = append(h, o)
	}
	if r.IntN(2) == 0 {
		final := op{client: 2, name: "assign", in: []any{"k"}, call: 50_000, ret: 50_001, outcome: "ok", mark: "seek-to-beginning?"}
		h = append(h, final)
		for i, records := range [][]any{log, nil} {
			h = append(h, op{client: 2, name: "poll", in: []any{[]any{"poll"}}, out: polled(records), returnsValue: true, call: 51_000 + 1000*i, ret: 51_500 + 1000*i, outcome: "ok"})
		}
	}
	return h
}

func polled(records []any) any {
	return []any{[]any{"poll", map[string]any{"k": append([]any{}, records...)}}}
}

// records returns the (offset, value) pairs in the response to a send or a poll.
func records(o op) []any {
	switch answer := last(first(o.out)); {
	case !completed(o) || !o.returnsValue:
		return nil
	case o.name == "send":
		return []any{answer}
	default:
		return list(answer.(map[string]any)["k"])
	}
}

func otherKafkaAnswers(o op) (all []any) {
	for i, record := range records(o) {
		offset, value := first(record).(int), last(record).(int)
		for _, other := range []any{[]any{offset + 1, value}, []any{max(offset-1, 0), value}, []any{offset, value + 1}} {
			if o.name == "poll" {
				all = append(all, polled(slices.Replace(slices.Clone(records(o)), i, i+1, other)))
			} else if last(other) == value {
				all = append(all, []any{[]any{"send", "k", other}})
			}
		}
		if o.name == "poll" {
			all = append(all, polled(slices.Delete(slices.Clone(records(o)), i, i+1)), polled(append(slices.Clone(records(o)), record)))
		}
	}
	return all
}

func kafkaVerdict(h []op) string {
	var log, seen []any
	for _, o := range h {
		if log = append(log, records(o)...); o.name == "poll" {
			seen = append(seen, records(o)...)
		}
	}
	offset := func(record any) int { return first(record).(int) }
	wrong := anyPair(log, func(a, b any) bool { return (first(a) == first(b)) != (last(a) == last(b)) })
	reached := len(h) > 2 && h[len(h)-3].mark != ""
	previous := make(map[[2]any]int) // the last offset, by client and operation
	for _, o := range h {
		if o.name == "assign" && first(o.in) == "other" {
			delete(previous, [2]any{o.client, "poll"})
		} else if o.mark != "" {
			previous[[2]any{o.client, "poll"}] = -1
		}
		for _, record := range records(o) {
			before, follows := previous[[2]any{o.client, o.name}]
			previous[[2]any{o.client, o.name}] = offset(record)
			wrong = wrong || follows && offset(record) <= before
			if o.name == "send" {
				wrong = wrong || !slices.ContainsFunc(seen, func(r any) bool { return toJSON(r) == toJSON(record) }) &&
					(reached || slices.ContainsFunc(seen, func(r any) bool { return offset(r) > offset(record) }))
				continue
			}
			wrong = wrong || follows && slices.ContainsFunc(log, func(r any) bool { return before < offset(r) && offset(r) < offset(record) }) ||
				!slices.ContainsFunc(h, func(send op) bool {
					return send.name == "send" && send.outcome != "failed" && send.call < o.ret && last(first(send.in)) == last(record)
				})
		}
	}
	return verdictOf(len(log) > 0, !wrong)
}

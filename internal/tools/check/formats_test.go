package check

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// op is an operation in a test history. Values are nil, bool, int, string, []any or map[string]any.
type op struct {
	client       int
	name, key    string
	in, out      any
	returnsValue bool // whether the operation returns a value, not just an acknowledgement
	call, ret    int  // unique within a history
	outcome      string
	mark         string // a Jepsen flag, such as final?
}

// run checks text as if it were a history file on standard input.
func run(text, model string, edits ...func(*Options)) (*Result, error) {
	o := Options{
		Model: model, Consistency: linearizable, Timeout: time.Minute, Stdin: strings.NewReader(text),
		Note: func(string) {}, Working: func(string) func() { return func() {} },
	}
	for _, edit := range edits {
		edit(&o)
	}
	return File("-", o)
}

// format encodes a history in one of the supported file formats.
type format func(h []op) string

var (
	plainFormats  = []format{asLines, asArray, asTable, asEvents}
	jepsenFormats = []format{asEDN, asJepsenJSON, asText}
	markedFormats = []format{asEDN, asJepsenJSON, asLines, asEvents}
	allFormats    = slices.Concat(plainFormats, jepsenFormats)
)

func toJSON(value any) string {
	text, _ := json.Marshal(value)
	return string(text)
}

func (o *op) fields() map[string]any {
	fields := map[string]any{"client": o.client, "op": o.name, "call": o.call, "outcome": o.outcome}
	if o.key != "" {
		fields["key"] = o.key
	}
	if o.in != nil {
		fields["in"] = o.in
	}
	if o.outcome == "ok" && o.returnsValue {
		fields["out"] = o.out
	}
	if o.outcome != "unknown" {
		fields["return"] = o.ret
	}
	if o.mark != "" {
		fields[o.mark] = true
	}
	return fields
}

func asLines(h []op) (text string) {
	for _, o := range h {
		text += toJSON(o.fields()) + "\n"
	}
	return text
}

// asArray encodes h as a JSON array with comments and a trailing comma, as in a handwritten file.
func asArray(h []op) string {
	return "// a history\n[\n" + strings.ReplaceAll(asLines(h), "\n", ", /* next */\n") + "]"
}

func asTable(h []op) string {
	var text bytes.Buffer
	w := csv.NewWriter(&text)
	rows := [][]string{{"client", "op", "key", "in", "out", "call", "return", "outcome"}}
	for _, o := range h {
		var row []string
		for _, name := range rows[0] {
			cell, isText := o.fields()[name].(string)
			if value := o.fields()[name]; !isText && value != nil {
				cell = toJSON(value)
			}
			row = append(row, cell)
		}
		rows = append(rows, row)
	}
	_ = w.WriteAll(rows)
	return text.String()
}

// events returns one line for each call and each return, in chronological order.
func events(h []op, line func(o op, returns bool, time int) string) (text string) {
	lines := make(map[int]string)
	for _, o := range h {
		lines[o.call], lines[o.ret] = line(o, false, o.call), line(o, true, o.ret)
	}
	for _, time := range slices.Sorted(maps.Keys(lines)) {
		text += lines[time] + "\n"
	}
	return text
}

func asEvents(h []op) string {
	return events(h, func(o op, returns bool, time int) string {
		fields := o.fields()
		fields["kind"], fields["time"] = "return", fmt.Sprint(time, "ms")
		omitted := []string{"call", "return", "in"}
		if !returns {
			fields["kind"], omitted = "call", []string{"call", "return", "out", "outcome"}
		}
		maps.DeleteFunc(fields, func(name string, _ any) bool { return slices.Contains(omitted, name) })
		return toJSON(fields)
	})
}

// jepsen returns the Jepsen :type and :value of the operation's call or return.
func (o *op) jepsen(returns bool) (kind string, value any) {
	kind, value = "invoke", o.in
	if returns {
		kind = map[string]string{"ok": "ok", "failed": "fail", "unknown": "info"}[o.outcome]
	}
	if kind == "ok" && o.returnsValue {
		value = o.out
	}
	if o.key != "" {
		value = []any{o.key, value}
	}
	return kind, value
}

func toEDN(value any) string {
	var parts []string
	switch value := value.(type) {
	case nil:
		return "nil"
	case []any:
		for i, item := range value {
			if name, _ := item.(string); i == 0 && slices.Contains([]string{"r", "w", "append", "send", "poll"}, name) {
				parts = append(parts, ":"+name)
			} else {
				parts = append(parts, toEDN(item))
			}
		}
		return "[" + strings.Join(parts, " ") + "]"
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			parts = append(parts, toEDN(name)+" "+toEDN(value[name]))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return toJSON(value)
}

func asEDN(h []op) string {
	return events(h, func(o op, returns bool, time int) string {
		kind, value := o.jepsen(returns)
		more := map[string]string{"info": `, :error #object[java.net.Socket 0x5a1f "closed"]`, "fail": ", :error [##NaN 1/2 9223372036854775808N]"}[kind]
		if o.mark != "" {
			more += ", :" + o.mark + " true"
		}
		// The timestamps are coarse, so only the line order gives the exact order of events.
		return fmt.Sprintf("#jepsen.history.Op{:time %d, :type :%s, :process %d, :f :%s, :value %s%s}", time/300, kind, o.client, o.name, toEDN(value), more)
	})
}

func asJepsenJSON(h []op) string {
	return events(h, func(o op, returns bool, time int) string {
		kind, value := o.jepsen(returns)
		fields := map[string]any{"time": time, "type": kind, "process": o.client, "f": o.name, "value": value}
		if o.mark != "" {
			fields[o.mark] = true
		}
		return toJSON(fields)
	})
}

func asText(h []op) string {
	return events(h, func(o op, returns bool, _ int) string {
		kind, value := o.jepsen(returns)
		return fmt.Sprintf("%d\t:%s\t:%s\t%s", o.client, kind, o.name, toEDN(value)) + map[string]string{"info": "\tindeterminate:\n\n{:type \"error\"}"}[kind]
	})
}

// asPage encodes operations from the MIT labs as a Porcupine HTML visualisation.
func asPage(h []op) string {
	var all []any
	for _, o := range h {
		text := fmt.Sprintf("get('k') -> ('%v', '%v', 'OK')", first(o.out), last(o.out))
		if o.name == "put" {
			text = fmt.Sprintf("put('k', '%v', '%v') -> ('%v')", first(o.in), last(o.in), o.out)
		}
		all = append(all, map[string]any{"ClientId": o.client, "Start": o.call, "End": o.ret, "Description": text})
	}
	return "<script>\nconst data = " + toJSON(map[string]any{"Partitions": []any{map[string]any{"History": all}}}) + "\n</script>"
}

func list(value any) []any {
	items, _ := value.([]any)
	return items
}

func first(value any) any { return append(slices.Clip(list(value)), nil)[0] }
func last(value any) any  { return append([]any{nil}, list(value)...)[len(list(value))] }

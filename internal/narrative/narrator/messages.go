package narrator

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"quorumlab/internal/simulation/describe"
	"quorumlab/node"
	"quorumlab/rsm"
)

// message describes a message, including its contents. Of a list, such as the proposals in a
// promise, it shows the elements that concern the log entries being explained.
func (n *narrator) message(body node.Message) string {
	const maxLength = 130
	switch m := body.(type) {
	case rsm.Request:
		return "the request " + shortValue(n.command(m.Command), maxLength)
	case rsm.Reply:
		return "a response"
	case fmt.Stringer:
		if !hasList(body) {
			return Shortened(m.String(), maxLength)
		}
	}
	return describe.Name(body) + "(" + shortValue(n.contents(reflect.ValueOf(body), 0), maxLength) + ")"
}

func (n *narrator) command(command []byte) string {
	if len(command) == 0 {
		return "no-op"
	}
	fallback := string(command)
	if !utf8.ValidString(fallback) || strings.ContainsFunc(fallback, unicode.IsControl) {
		fallback = "a command"
	}
	return cmp.Or(n.Describe(node.LogEntry{Command: string(command)}), fallback)
}

// request describes an rsm.Request within a protocol's message. A request without a client belongs to the
// protocol, which may keep a membership change in it, so the state machine cannot describe that request.
func (n *narrator) request(v reflect.Value) string {
	if v.FieldByName("Client").IsZero() && !v.IsZero() {
		return "internal entry"
	}
	return n.command(v.FieldByName("Command").Bytes())
}

// maxDepth limits the recursion into a message, which may contain a cycle of pointers.
const maxDepth = 5

var requestType = reflect.TypeFor[rsm.Request]()

// hasList reports whether a message has a field that can hold log entries.
func hasList(body node.Message) bool {
	v := reflect.Indirect(reflect.ValueOf(body))
	if v.Kind() != reflect.Struct {
		return false
	}
	for _, field := range v.Fields() {
		if isList(field) && field.Type().Elem().Kind() == reflect.Struct {
			return true
		}
	}
	return false
}

// hasData reports whether a message has a field that contains raw bytes, such as a snapshot.
func hasData(body node.Message) bool {
	v := reflect.Indirect(reflect.ValueOf(body))
	if v.Kind() != reflect.Struct {
		return false
	}
	for _, field := range v.Fields() {
		if field.Kind() == reflect.Slice && !isList(field) && field.Len() > 0 {
			return true
		}
	}
	return false
}

func isList(v reflect.Value) bool {
	return v.Kind() == reflect.Map || v.Kind() == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8
}

// contents formats a value. It uses reflection throughout, because a user's message may have
// unexported fields.
func (n *narrator) contents(v reflect.Value, depth int) string {
	switch {
	case !v.IsValid() || depth > maxDepth:
		return "…"
	case v.Type() == requestType:
		return n.request(v)
	case v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface:
		return n.contents(v.Elem(), depth+1)
	case isList(v):
		return n.listContents(v, depth)
	case v.Kind() == reflect.Slice:
		return fmt.Sprintf("%d bytes", v.Len())
	case v.Kind() != reflect.Struct, depth > 0 && len(commandsIn(v, 0)) == 0 && v.CanInterface() && v.Type().Implements(reflect.TypeFor[fmt.Stringer]()):
		return fmt.Sprint(v)
	}
	var fields []string
	for field, value := range v.Fields() {
		switch {
		case value.Type() == requestType:
			fields = append(fields, n.contents(value, depth+1))
		case !value.IsZero() || depth == 0 && isList(value) || value.Kind() == reflect.Bool && v.CanInterface() && hasFalseFlag(v.Interface()) && !hasList(v.Interface()):
			fields = append(fields, lowerFirst(field.Name)+"="+n.contents(value, depth+1))
		}
	}
	return strings.Join(fields, " ")
}

// listContents formats the relevant elements of a slice or map, and counts the others.
func (n *narrator) listContents(list reflect.Value, depth int) string {
	const maxElements = 2
	var relevant, others []string
	for key, element := range list.Seq2() {
		text := n.contents(element, depth+1)
		isKey := list.Kind() == reflect.Map
		if isKey {
			text = fmt.Sprintf("%v: %s", key, text)
		}
		if isKey && n.isIndex(key) || n.concernsEntries(element) {
			relevant = append(relevant, text)
		} else {
			others = append(others, text)
		}
	}
	if list.Kind() == reflect.Map {
		slices.Sort(relevant)
		slices.Sort(others)
	}
	shown := relevant[:min(len(relevant), maxElements)]
	if shown == nil && (len(n.indexes) == 0 || len(others) == 1) {
		shown = others[:min(len(others), maxElements)]
	}
	switch rest := list.Len() - len(shown); {
	case rest > 0 && len(shown) > 0:
		shown = append(slices.Clip(shown), fmt.Sprintf("and %d more", rest))
	case rest > 0:
		shown = []string{fmt.Sprintf("%d, but not for %s", rest, n.position(n.indexes[0]))}
	}
	return "[" + strings.Join(shown, ", ") + "]"
}

// concernsEntries reports whether a list element names one of the log indexes being explained or,
// if it has no index field, contains a command that was stored at such an index.
func (n *narrator) concernsEntries(element reflect.Value) bool {
	element = reflect.Indirect(element)
	if element.Kind() != reflect.Struct {
		return n.isIndex(element)
	}
	for field, value := range element.Fields() {
		if name := strings.ToLower(field.Name); name == slot || name == "index" || name == "instance" {
			return n.isIndex(value)
		}
	}
	for _, command := range commandsIn(element, 0) {
		for _, index := range n.indexes {
			if command != "" && n.wasStored(command, index) {
				return true
			}
		}
	}
	return false
}

func (n *narrator) isIndex(v reflect.Value) bool {
	return v.CanUint() && slices.Contains(n.indexes, v.Uint()) || v.CanInt() && slices.Contains(n.indexes, uint64(v.Int()))
}

// wasStored reports whether any server ever stored a command at index.
func (n *narrator) wasStored(command string, index uint64) bool {
	for id := range n.ServerIDs() {
		for _, call := range n.Writes(id, index) {
			if n.Entry(call, index).Command == command {
				return true
			}
		}
	}
	return false
}

// hasInteger reports whether v contains an integer with the given value.
func hasInteger(v reflect.Value, value uint64, depth int) bool {
	switch {
	case !v.IsValid() || depth > maxDepth:
	case v.CanUint():
		return v.Uint() == value
	case v.CanInt():
		return uint64(v.Int()) == value
	case v.Kind() == reflect.Pointer:
		return hasInteger(v.Elem(), value, depth+1)
	case v.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			if hasInteger(field, value, depth+1) {
				return true
			}
		}
	case isList(v):
		for _, element := range v.Seq2() {
			if hasInteger(element, value, depth+1) {
				return true
			}
		}
	}
	return false
}

// commandsIn returns the commands of the client requests that v contains.
func commandsIn(v reflect.Value, depth int) (commands []string) {
	switch {
	case !v.IsValid() || depth > maxDepth:
	case v.Type() == requestType:
		return []string{string(v.FieldByName("Command").Bytes())}
	case v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface:
		return commandsIn(v.Elem(), depth+1)
	case v.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			commands = append(commands, commandsIn(field, depth+1)...)
		}
	case isList(v):
		for _, element := range v.Seq2() {
			commands = append(commands, commandsIn(element, depth+1)...)
		}
	}
	return commands
}

func lowerFirst(name string) string {
	if name == strings.ToUpper(name) { // an acronym, such as ID
		return strings.ToLower(name)
	}
	runes := []rune(name)
	runes[0] = unicode.ToLower(runes[0])
	return string(runes)
}

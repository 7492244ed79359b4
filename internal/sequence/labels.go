package sequence

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"

	"quorumlab/node"
	"quorumlab/rsm"
)

// label returns the label that a message provides, or else one derived from its fields.
func (r *run) label(m *message) node.DiagramLabel {
	if m.label == nil {
		m.label = new(r.deriveLabel(m))
	}
	return *m.label
}

func (r *run) deriveLabel(m *message) node.DiagramLabel {
	switch body := m.body.(type) {
	case node.DiagramLabeler:
		return body.DiagramLabel(r.describeCommands)
	case rsm.Request:
		return node.DiagramLabel{Name: "Request", Fields: r.describeCommands(body.Command)}
	case rsm.Reply:
		return node.DiagramLabel{Name: "Reply", Fields: body.Status.String()}
	}
	value := reflect.Indirect(reflect.ValueOf(m.body))
	return node.DiagramLabel{
		Name:    r.Names[m.Name],
		Fields:  strings.Join(integerFields(value), ", "),
		Payload: r.describeCommands(commandsIn(value, 0)...),
	}
}

// integerFields returns the first two exported integer fields of a struct, as in "view 2".
func integerFields(v reflect.Value) (fields []string) {
	if v.Kind() != reflect.Struct {
		return nil
	}
	for field, value := range v.Fields() {
		if field.IsExported() && (value.CanInt() || value.CanUint()) && len(fields) < 2 {
			fields = append(fields, fmt.Sprintf("%s %v", lowerWords(field.Name), value))
		}
	}
	return fields
}

var wordStart = regexp.MustCompile(`(\p{Ll})(\p{Lu})`)

// lowerWords turns an identifier such as "LastIndex" into "last index".
func lowerWords(identifier string) string {
	return strings.ToLower(wordStart.ReplaceAllString(identifier, "$1 $2"))
}

// commandsIn returns the commands of all client requests that v contains.
func commandsIn(v reflect.Value, depth int) (commands [][]byte) {
	const maxDepth = 6 // a message may contain a cycle of pointers
	switch {
	case !v.IsValid() || !v.CanInterface() || depth > maxDepth:
	case v.Type() == reflect.TypeFor[rsm.Request]():
		return [][]byte{v.Interface().(rsm.Request).Command}
	case v.Kind() == reflect.Pointer:
		return commandsIn(v.Elem(), depth+1)
	case v.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			commands = append(commands, commandsIn(field, depth+1)...)
		}
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8:
		for i := range v.Len() {
			commands = append(commands, commandsIn(v.Index(i), depth+1)...)
		}
	}
	return commands
}

// describeCommands lists commands, or counts them if the list would be too wide for a column.
func (r *run) describeCommands(commands ...[]byte) string {
	const maxCommands, maxCharacters = 3, 18
	count := fmt.Sprintf("%d entries", len(commands))
	if len(commands) > maxCommands {
		return count
	}
	var list []string
	for _, command := range commands {
		switch {
		case len(command) == 0:
			list = append(list, "no-op")
		case r.DescribeCommand == nil:
			list = append(list, "command")
		default:
			list = append(list, r.DescribeCommand(command))
		}
	}
	text := strings.Join(list, ", ")
	if len(list) > 1 && utf8.RuneCountInString(text) > maxCharacters {
		return count
	}
	return text
}

// formatDuration formats d with a precision that suits a slide.
func formatDuration(d time.Duration) string {
	switch milliseconds := d.Seconds() * 1000; {
	case d >= 10*time.Second:
		return fmt.Sprintf("%.1f s", d.Seconds())
	case d >= 10*time.Millisecond || d%time.Millisecond == 0:
		return fmt.Sprintf("%.0f ms", milliseconds)
	default:
		return fmt.Sprintf("%.1f ms", milliseconds)
	}
}

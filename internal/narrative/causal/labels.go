package causal

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"quorumlab/internal/simulation/describe"
	"quorumlab/node"
	"quorumlab/rsm"
)

// Label returns the label that a message provides, or else one derived from its fields.
func (g *Graph) Label(m *Journey) node.DiagramLabel {
	if m.label == nil {
		m.label = new(g.deriveLabel(m))
	}
	return *m.label
}

// Outcome returns the text that distinguishes a negative response from a positive response with the
// same derived label. It returns "" for positive responses, and if the message provides its label.
func (g *Graph) Outcome(response *Journey) string {
	if _, labelled := response.Body.(node.DiagramLabeler); labelled || !response.BetweenServers() {
		return ""
	}
	_, declaresOutcome := response.Body.(node.Refuser)
	switch flag := describe.FalseFlag(response.Body); {
	case response.Rejects() && !rejectionName.MatchString(g.Names[response.Name]):
		return "rejected"
	case !response.Rejects() && !declaresOutcome && flag != "": // only the protocol knows what the flag means
		return lowerWords(flag) + "=false"
	}
	return ""
}

// rejectionName matches the type names after which "rejected" would be redundant.
var rejectionName = regexp.MustCompile(`Nack|Reject`)

// playerLabeler is implemented by messages that provide a label for the player.
type playerLabeler interface {
	Label(describe func(command []byte) string) string
}

func (g *Graph) deriveLabel(m *Journey) node.DiagramLabel {
	switch body := m.Body.(type) {
	case node.DiagramLabeler:
		return body.DiagramLabel(g.describeCommands)
	case rsm.Request:
		return node.DiagramLabel{Name: "Request", Fields: g.describeCommands(body.Command)}
	case rsm.Reply:
		return node.DiagramLabel{Name: "Reply", Fields: body.Status.String()}
	case playerLabeler:
		fields := body.Label(func(command []byte) string { return g.describeCommands(command) })
		return node.DiagramLabel{Name: g.Names[m.Name], Fields: fields}
	}
	value := reflect.Indirect(reflect.ValueOf(m.Body))
	return node.DiagramLabel{
		Name:    g.Names[m.Name],
		Fields:  strings.Join(integerFields(value), ", "),
		Payload: g.describeCommands(commandsIn(value, 0)...),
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

var wordStart = regexp.MustCompile(`(\p{Ll})(\p{Lu}.)`)

// lowerWords turns an identifier such as "LastIndex" into "last index". Abbreviations such as "ID"
// and "QoS" keep their case.
func lowerWords(identifier string) string {
	words := strings.Fields(wordStart.ReplaceAllString(identifier, "$1 $2"))
	for i, word := range words {
		if strings.LastIndexFunc(word, unicode.IsUpper) == 0 {
			words[i] = strings.ToLower(word)
		}
	}
	return strings.Join(words, " ")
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
func (g *Graph) describeCommands(commands ...[]byte) string {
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
		case g.DescribeCommand == nil:
			list = append(list, "command")
		default:
			list = append(list, g.DescribeCommand(command))
		}
	}
	text := strings.Join(list, ", ")
	if len(list) > 1 && utf8.RuneCountInString(text) > maxCharacters {
		return count
	}
	return text
}

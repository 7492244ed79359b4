package maelstrom

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"quorumlab/internal/text/names"
)

// message is one message in Maelstrom's protocol, which is encoded as a line of JSON.
type message struct {
	src, dest string
	body      json.RawMessage // a JSON object without whitespace
	kind      string          // the body's "type" field
	isReply   bool
}

// object is a JSON object to be encoded, and fields is a decoded JSON object. We use maps rather
// than structs so that keys are case-sensitive, as they are in Maelstrom.
type (
	object = map[string]any
	fields = map[string]json.RawMessage
)

// newMessage returns a request or reply. The body must contain "type" and at least one other field.
func newMessage(src, dest string, body object) *message {
	_, isReply := body["in_reply_to"]
	m := &message{src: src, dest: dest, kind: body["type"].(string), isReply: isReply}
	rest := maps.Clone(body)
	delete(rest, "type") // encode the type first, for readability
	m.body = fmt.Appendf(nil, `{"type":%q,%s`, m.kind, encode(rest)[1:])
	return m
}

// parseMessage parses a line printed by a node. The text of any error completes the sentence "n1
// printed a line that ...".
func parseMessage(line []byte) (*message, error) {
	if len(line) == 0 {
		return nil, errors.New("is empty. Maelstrom stops reading a node's output at an empty line, so print exactly one newline after each message")
	}
	var compact bytes.Buffer
	if json.Compact(&compact, line) != nil || !utf8.Valid(line) {
		if bytes.HasPrefix(line, []byte("{")) { // probably an indented message, two messages, or a printed dictionary
			return nil, errors.New("is not a single JSON object. Encode each message with a JSON library, without indentation, and print the message and its newline in one call")
		}
		return nil, errors.New("is not JSON. Standard output is reserved for messages, one per line. Print everything else to standard error")
	}
	envelope := fieldsOf(compact.Bytes())
	body := fieldsOf(envelope["body"])
	if body == nil {
		return nil, errors.New(`has no "body" object. A message looks like {"src":"n1","dest":"c1","body":{"type":"echo_ok"}}`)
	}
	m := &message{src: text(envelope["src"]), dest: text(envelope["dest"]), body: envelope["body"], kind: text(body["type"])}
	m.isReply = isInteger(body["in_reply_to"])
	id, hasID := envelope["id"]
	other, hasOther := otherField(envelope, "src", "dest", "body", "id")
	switch {
	case m.src == "":
		return nil, errors.New(`has no "src" field. Set it to the node_id from the init message`)
	case m.dest == "":
		return nil, errors.New(`has no "dest" field. In a reply, set it to the request's "src"`)
	case hasID && !isWholeNumber(id):
		return nil, errors.New(`has a non-integer "id" field. Remove that field`)
	case hasOther:
		return nil, fmt.Errorf(`has an unexpected top-level field %q. Move that field into "body", or remove it`, excerpt(other, 40))
	}
	return m, nil
}

func (m *message) fields() fields { return fieldsOf(m.body) }

// fieldsOf splits a valid, compact JSON object into its fields. It returns nil if the value is not
// an object. Every message passes through this function, so it avoids json.Unmarshal, whose
// redundant validation would double the cost of handling a message.
func fieldsOf(compact json.RawMessage) fields {
	if len(compact) == 0 || compact[0] != '{' {
		return nil
	}
	all := make(fields)
	for rest := compact[1 : len(compact)-1]; len(rest) > 0; {
		var name, value json.RawMessage
		name, rest = cutValue(rest)
		value, rest = cutValue(rest)
		all[text(name)] = value
	}
	return all
}

// cutValue splits the contents of a JSON object at the first top-level colon or comma, and returns
// the text before and after that separator.
func cutValue(part json.RawMessage) (value, rest json.RawMessage) {
	depth, quoted := 0, false
	for i := 0; i < len(part); i++ {
		switch c := part[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '{' || c == '[':
			depth++
		case c == '}' || c == ']':
			depth--
		case depth == 0 && (c == ':' || c == ','):
			return slices.Clip(part[:i]), part[i+1:]
		}
	}
	return slices.Clip(part), nil
}

// line encodes the message as a line of input for a node.
func (m *message) line(id int) []byte {
	head := `{"id":` + strconv.Itoa(id) + `,"src":"` + m.src + `","dest":"` + m.dest + `","body":`
	return slices.Concat([]byte(head), m.body, []byte("}\n"))
}

func (m *message) String() string {
	return fmt.Sprintf(`{"src":"%s","dest":"%s","body":%s}`, m.src, m.dest, m.body)
}

func (m *message) TypeName() string { return excerpt(cmp.Or(m.kind, "message"), 40) }
func (m *message) Refuses() bool    { return m.kind == "error" }
func (m *message) Size() int        { return len(m.body) }
func (m *message) Explain() string  { return fmt.Sprintf("%s (%s → %s)", m.TypeName(), m.src, m.dest) }

// encode returns value as JSON. It panics on error, so use it only for values created by this
// package.
func encode(value any) json.RawMessage {
	encoded, err := json.Marshal(value)
	if err != nil {
		panic(err)
	}
	return encoded
}

// text decodes a JSON string. It returns "" if value is not a string.
func text(value json.RawMessage) string {
	if len(value) >= 2 && value[0] == '"' && bytes.IndexByte(value, '\\') < 0 {
		return string(value[1 : len(value)-1])
	}
	var s string
	_ = json.Unmarshal(value, &s)
	return s
}

func isInteger(value json.RawMessage) bool {
	_, err := strconv.ParseInt(string(value), 10, 64)
	return err == nil
}

func integer(value json.RawMessage) int64 {
	n, _ := strconv.ParseInt(string(value), 10, 64)
	return n
}

// canonical returns a canonical encoding of value, so that equal values compare equal regardless of
// their key order.
func canonical(value json.RawMessage) string {
	var decoded any
	decoder := json.NewDecoder(bytes.NewReader(value))
	decoder.UseNumber()
	_ = decoder.Decode(&decoded) // treat a missing value as null
	return string(encode(decoded))
}

// excerpt truncates s to maxLen characters for use in an error message.
func excerpt[T ~string | ~[]byte](s T, maxLen int) string {
	return names.Truncate(string(s), maxLen)
}

// clientNumber parses a client name such as "c7", and reports whether the name is valid.
func clientNumber(name string) (int, bool) {
	digits, found := strings.CutPrefix(name, "c")
	if !found {
		return 0, false
	}
	n, err := strconv.Atoi(digits)
	return n, err == nil && n >= 0 && name == clientName(n)
}

func clientName(number int) string { return "c" + strconv.Itoa(number) }

// Maelstrom error codes that this package sends or handles specially.
const (
	notSupported       = 10
	keyDoesNotExist    = 20
	preconditionFailed = 22
)

// isDefinite reports whether an error code guarantees that the operation did not take effect and
// never will. Timeout (0), crash (13) and custom error codes are indefinite.
func isDefinite(code int64) bool {
	return slices.Contains([]int64{1, notSupported, 11, 12, 14, keyDoesNotExist, 21, preconditionFailed, 30}, code)
}

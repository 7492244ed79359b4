package historyfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"quorumlab/internal/checkers/consistency"
	"quorumlab/internal/text/userfile"
)

// pageData matches the line that embeds the JSON data in a Porcupine HTML visualisation.
var pageData = regexp.MustCompile(`(?m)^\s*const data = (.+?);?\s*$`)

// partition holds one object's operations in a Porcupine visualisation, and the partial
// linearizations that Porcupine found.
type partition struct {
	History               []pageOperation
	PartialLinearizations [][]struct{}
}

// pageOperation is an operation in a Porcupine visualisation. Older versions of Porcupine record
// only the adjusted times, not the originals.
type pageOperation struct {
	ClientId                                int
	Start, End                              int64
	OriginalStart, OriginalEnd, Description string
}

func isPage(start []byte) bool {
	return start[0] == '<' || bytes.HasPrefix(start, []byte(`{"Partitions":`)) || bytes.HasPrefix(start, []byte(`[{"History":`))
}

// splitPage extracts the operations from a Porcupine HTML visualisation, or from its JSON data
// alone. Inputs and outputs are available only as the descriptions that the user's model produced.
func (f *File) splitPage() ([]row, error) {
	text, line := f.text, 1
	if bytes.HasPrefix(bytes.TrimSpace(text), []byte("<")) {
		found := pageData.FindSubmatchIndex(text)
		if found == nil {
			return nil, userfile.Errorf(1, "the HTML page contains no history; only Porcupine visualisations are supported")
		}
		line += bytes.Count(text[:found[2]], []byte("\n"))
		text = text[found[2]:found[3]]
	}
	var data struct{ Partitions []partition }
	var err error
	if bytes.HasPrefix(bytes.TrimSpace(text), []byte("[")) {
		err = json.Unmarshal(text, &data.Partitions)
	} else {
		err = json.Unmarshal(text, &data)
	}
	if err != nil {
		return nil, userfile.Errorf(line, "invalid Porcupine data: %w", err)
	}
	var rows []row
	isValid := true
	for _, part := range data.Partitions {
		ordered := part.ordered()
		isValid = isValid && ordered
		for _, o := range part.History {
			fields, unread, err := described(o.Description)
			if err != nil {
				return nil, userfile.Errorf(line, "%w", err)
			}
			if unread != "" {
				f.drop(line, "%.40q in %.80q is not checked", unread, o.Description)
			}
			fields["client"] = json.Number(strconv.Itoa(o.ClientId))
			fields["call"], fields["return"] = timeOf(o.OriginalStart, o.Start), timeOf(o.OriginalEnd, o.End)
			// Many models describe a read that timed out in the same way as a read that found no
			// value.
			answer, answers := fields["out"]
			fields["doubtful"] = ordered && answers && answer == nil
			if fields["outcome"] == "unknown" || o.OriginalEnd == never {
				fields["outcome"] = "unknown"
				delete(fields, "return")
				delete(fields, "out")
			}
			f.isVersioned = f.isVersioned || fields["op"] == "command"
			rows = append(rows, row{line: line, fields: fields})
		}
	}
	f.ZeroValue = zeroValue(rows, isValid)
	return rows, nil
}

// zeroValue infers from the reads in a Porcupine visualisation whether unset keys read as "" or 0,
// and returns that value, or nil otherwise. Go models, such as the one in MIT's labs, usually start
// from the zero value of their state. We accept 0 only if Porcupine found the history valid,
// because it could otherwise be an incorrect response.
func zeroValue(rows []row, isValid bool) (zero any) {
	for _, r := range rows {
		answer, answers := r.fields["out"]
		if name, _ := r.fields["op"].(string); !answers || !strings.EqualFold(name, "get") && !strings.EqualFold(name, "read") {
			continue
		}
		switch {
		case answer == nil:
			return nil
		case answer == "", isValid && zero == nil && (answer == "0" || answer == json.Number("0")):
			zero = answer
		}
	}
	return zero
}

// never is the return time that many programs record for an operation that received no response.
var never = strconv.FormatInt(math.MaxInt64, 10)

// ordered reports whether Porcupine found a linearization of all the operations in p.
func (p *partition) ordered() bool {
	return slices.ContainsFunc(p.PartialLinearizations, func(order []struct{}) bool { return len(order) == len(p.History) })
}

func timeOf(original string, changed int64) json.Number {
	if original != "" {
		return json.Number(original)
	}
	return json.Number(strconv.FormatInt(changed, 10))
}

var callName = regexp.MustCompile(`^\s*(\w+)\s*\(`)

// argumentCounts gives the number of arguments that each operation takes, not counting the key.
var argumentCounts = map[string]int{
	"put": 1, "write": 1, "set": 1, "append": 1, "cas": 2, "add": 1, "incr": 1, "enqueue": 1, "push": 1, "send": 1,
	"insert": 1, "remove": 1, "contains": 1, "acquire": 1, "release": 1,
}

// described parses an operation description such as put('x', '1') or get('x') -> '1'. If there is
// one more argument than the operation takes, the first argument is the key. Any part of the
// response that cannot be interpreted is returned in unread.
func described(text string) (fields map[string]any, unread string, err error) {
	if fields := versionedFields(text); fields != nil {
		return fields, "", nil
	}
	problem := fmt.Errorf("%q is not of the form get('key') -> 'value'; save the Porcupine operations as JSON instead", text)
	name := callName.FindStringSubmatch(text)
	if name == nil {
		return nil, "", problem
	}
	rest := strings.TrimSpace(text[len(name[0]):])
	var arguments []any
	for !strings.HasPrefix(rest, ")") {
		value, after, found := argument(rest)
		if !found {
			return nil, "", problem
		}
		arguments, rest = append(arguments, value), strings.TrimSpace(strings.TrimPrefix(after, ","))
	}
	fields = map[string]any{"op": name[1], "outcome": "ok"}
	needed := argumentCounts[strings.ToLower(name[1])]
	if len(arguments) == needed+1 {
		fields["key"], arguments = arguments[0], arguments[1:]
	}
	switch len(arguments) {
	case 0:
	case 1:
		fields["in"] = arguments[0]
	default:
		fields["in"] = arguments
	}
	before, answer, answers := strings.Cut(rest[1:], "->")
	if !answers {
		return fields, strings.TrimSpace(before), nil
	}
	answer = strings.TrimSpace(answer)
	value, after, found := argument(answer + ")")
	unread = strings.Trim(after, ",) ")
	onlyAcknowledged := slices.Contains([]string{"put", "write", "set", "delete", "enqueue", "push"}, strings.ToLower(name[1]))
	switch {
	case answer == "unknown" || answer == "?":
		fields["outcome"] = "unknown"
	case !found || onlyAcknowledged && !isZero(value) && !acknowledges(value) && value != fields["in"]:
		unread = answer
	case onlyAcknowledged:
	case answer == "ok" || answer == "true":
		fields["out"] = true
	case answer == "fail" || answer == "false":
		fields["out"] = false
	default:
		fields["out"] = value
	}
	return fields, unread, nil
}

// These patterns match the operation descriptions used in the MIT 6.5840 labs.
var (
	versionedGet = regexp.MustCompile(`(?s)^get\('(.*?)'\) -> \(('.*'), '(\d+)', '(\w*)'\)$`)
	versionedPut = regexp.MustCompile(`(?s)^put\('(.*?)', ('.*'), '(\d+)'\) -> \('(\w*)'\)$`)
)

// versionedFields converts an MIT 6.5840 operation description to the fields of a
// [consistency.VersionedKV] command. It returns nil for any other description.
func versionedFields(text string) map[string]any {
	get, parts := true, versionedGet.FindStringSubmatch(text)
	if parts == nil {
		get, parts = false, versionedPut.FindStringSubmatch(text)
		if parts == nil {
			return nil
		}
	}
	value, answer := parts[2], parts[4]
	version, err := strconv.ParseUint(parts[3], 10, 64)
	if err != nil {
		return nil
	}
	fields := map[string]any{"op": "command", "key": parts[1], "in": consistency.VersionedPut(value, version, answer), "out": answer, "outcome": "ok"}
	answers := []string{consistency.PutOK, consistency.PutNoKey, consistency.PutWrongVersion, consistency.PutMaybe}
	if get {
		fields["in"] = consistency.VersionedGet
		fields["out"] = consistency.VersionedValue(value, version)
		answers = answers[:2]
		if answer == consistency.PutNoKey && version > 0 {
			fields["out"] = answer
		}
	}
	if !slices.Contains(answers, answer) { // for example, ErrWrongLeader
		fields["outcome"] = "unknown"
	}
	return fields
}

// argument parses a quoted string or bare word that ends at the next comma or closing parenthesis.
// A quote character ends the string only if one of those delimiters follows it.
func argument(text string) (value any, rest string, found bool) {
	if text == "" {
		return nil, "", false
	}
	if quote := text[0]; quote == '\'' || quote == '"' {
		for i := 1; i < len(text); i++ {
			after := strings.TrimLeft(text[i+1:], " ")
			if text[i] == quote && text[i-1] != '\\' && (strings.HasPrefix(after, ",") || strings.HasPrefix(after, ")")) {
				unquoted, err := strconv.Unquote(text[:i+1])
				if err != nil {
					unquoted = text[1:i]
				}
				return unquoted, after, true
			}
		}
		return nil, "", false
	}
	end := strings.IndexAny(text, ",)")
	if end < 0 {
		return nil, "", false
	}
	word := strings.TrimSpace(text[:end])
	switch {
	case word == "nil" || word == "null" || word == "<nil>":
		return nil, text[end:], true
	case isInteger(word):
		return json.Number(word), text[end:], true
	}
	return word, text[end:], true
}

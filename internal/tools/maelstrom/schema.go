package maelstrom

// The forms that Maelstrom's schemas allow. They refuse unknown fields. They accept null for a list,
// but not for an object or a number.

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// field describes the one field of a reply that says something. The zero value means that there is none.
type field struct {
	name, example string
	valid         func(value json.RawMessage) bool
}

func anything(json.RawMessage) bool { return true }

// isWholeNumber is [isInteger] without a limit.
func isWholeNumber(value json.RawMessage) bool {
	return len(value) > 0 && !slices.ContainsFunc(value, func(b byte) bool { return b != '-' && (b < '0' || b > '9') })
}

// kindOf returns the type of a JSON value.
func kindOf(value json.RawMessage) string {
	switch value[0] {
	case '{':
		return "object"
	case '[':
		return "list"
	case '"':
		return "string"
	case 't', 'f':
		return "boolean"
	case 'n':
		return "null"
	}
	return "number"
}

func isList(value json.RawMessage) bool { return kindOf(value) == "list" || kindOf(value) == "null" }

func isOffset(value json.RawMessage) bool { return isInteger(value) && integer(value) >= 0 }

// listOf returns a test for a list whose elements all pass another test.
func listOf(valid func(json.RawMessage) bool) func(json.RawMessage) bool {
	return func(value json.RawMessage) bool {
		var elements []json.RawMessage
		return json.Unmarshal(value, &elements) == nil && allValid(elements, valid)
	}
}

// objectOf is [listOf] for the values of an object.
func objectOf(valid func(json.RawMessage) bool) func(json.RawMessage) bool {
	return func(value json.RawMessage) bool {
		var members fields
		return json.Unmarshal(value, &members) == nil && members != nil && allValid(slices.Collect(maps.Values(members)), valid)
	}
}

func allValid(values []json.RawMessage, valid func(json.RawMessage) bool) bool {
	return !slices.ContainsFunc(values, func(value json.RawMessage) bool { return !valid(value) })
}

// isRecord accepts the pair of an offset and a message.
func isRecord(value json.RawMessage) bool {
	var pair []json.RawMessage
	return json.Unmarshal(value, &pair) == nil && len(pair) == 2 && isOffset(pair[0])
}

// stepOf returns a test for a step of a transaction: a write of that name, or a read of such a value.
func stepOf(write string, isValue func(json.RawMessage) bool) func(json.RawMessage) bool {
	return func(value json.RawMessage) bool {
		var step []json.RawMessage
		if json.Unmarshal(value, &step) != nil || len(step) != 3 {
			return false
		}
		return text(step[0]) == write || text(step[0]) == "r" && isValue(step[2])
	}
}

// anotherTransaction is the one problem that makes a reply a wrong result, not just an unknown one.
const anotherTransaction = "other steps than the request"

// problemOf says why the body of a reply doesn't count, or returns nothing. It completes "a reply has".
func problemOf(body fields, request *message, want field) string {
	value, has := body[want.name]
	id, hasID := body["msg_id"]
	switch {
	case text(body["type"]) != request.kind+"_ok":
		return "the wrong type"
	case want.name != "" && !has:
		return fmt.Sprintf("no field %q", want.name)
	case want.name != "" && !want.valid(value):
		return fmt.Sprintf("a wrong kind of value in %q", want.name)
	case hasID && !isWholeNumber(id):
		return `a "msg_id" that is not an integer. Leave it out`
	}
	allowed := []string{"type", "in_reply_to", "msg_id"}
	if want.name != "" {
		allowed = append(allowed, want.name)
	}
	if name, found := otherField(body, allowed...); found {
		return fmt.Sprintf("the field %q, which it must not have", excerpt(name, 40))
	}
	if want.name == "txn" && !completesTransaction(value, request.fields()["txn"]) {
		return anotherTransaction
	}
	return ""
}

// otherField returns the first field of an object, by name, that is not among some.
func otherField(all fields, allowed ...string) (first string, found bool) {
	for name := range all {
		if !slices.Contains(allowed, name) && (!found || name < first) {
			first, found = name, true
		}
	}
	return first, found
}

// completesTransaction reports whether well-formed steps are those of the request, with results for the reads.
func completesTransaction(value, request json.RawMessage) bool {
	var asked, steps [][3]json.RawMessage
	return json.Unmarshal(request, &asked) == nil && json.Unmarshal(value, &steps) == nil &&
		slices.EqualFunc(asked, steps, func(a, b [3]json.RawMessage) bool {
			return text(a[0]) == text(b[0]) && slices.Equal(a[1], b[1]) && (text(a[0]) == "r" || slices.Equal(a[2], b[2]))
		})
}

// formOf returns an example of the reply to a request.
func formOf(kind string, id int64, want field) string {
	example := fmt.Sprintf(`{"type":"%s_ok","in_reply_to":%d`, kind, id)
	if want.name != "" {
		example += fmt.Sprintf(",%q:%s", want.name, want.example)
	}
	return example + "}"
}

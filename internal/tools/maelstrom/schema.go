package maelstrom

// This file validates replies against Maelstrom's schemas. The schemas reject unknown fields, and
// accept null in place of a list but not in place of an object or number.

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// field describes the payload field of a reply. The zero value means that the reply has no payload.
type field struct {
	name, example string
	valid         func(value json.RawMessage) bool
}

func anything(json.RawMessage) bool { return true }

// isWholeNumber is like [isInteger], but accepts integers of any size.
func isWholeNumber(value json.RawMessage) bool {
	return len(value) > 0 && !slices.ContainsFunc(value, func(b byte) bool { return b != '-' && (b < '0' || b > '9') })
}

// kindOf returns the name of a JSON value's type.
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

// listOf returns a predicate that accepts a list if all of its elements satisfy valid.
func listOf(valid func(json.RawMessage) bool) func(json.RawMessage) bool {
	return func(value json.RawMessage) bool {
		var elements []json.RawMessage
		return json.Unmarshal(value, &elements) == nil && allValid(elements, valid)
	}
}

// objectOf is like [listOf], but for the values of an object.
func objectOf(valid func(json.RawMessage) bool) func(json.RawMessage) bool {
	return func(value json.RawMessage) bool {
		var members fields
		return json.Unmarshal(value, &members) == nil && members != nil && allValid(slices.Collect(maps.Values(members)), valid)
	}
}

func allValid(values []json.RawMessage, valid func(json.RawMessage) bool) bool {
	return !slices.ContainsFunc(values, func(value json.RawMessage) bool { return !valid(value) })
}

// isRecord reports whether value is an [offset, message] pair.
func isRecord(value json.RawMessage) bool {
	var pair []json.RawMessage
	return json.Unmarshal(value, &pair) == nil && len(pair) == 2 && isOffset(pair[0])
}

// stepOf returns a predicate for one step of a transaction. The step must be either a write with
// the given function name, or a read whose result satisfies isValue.
func stepOf(write string, isValue func(json.RawMessage) bool) func(json.RawMessage) bool {
	return func(value json.RawMessage) bool {
		var step []json.RawMessage
		if json.Unmarshal(value, &step) != nil || len(step) != 3 {
			return false
		}
		return text(step[0]) == write || text(step[0]) == "r" && isValue(step[2])
	}
}

// anotherTransaction is the problem reported for a reply whose steps do not match the request. It
// is the only schema problem that is always a violation, rather than just an unknown outcome.
const anotherTransaction = "different steps from the request"

// problemOf validates the body of a reply. It returns "" if the body is valid, and otherwise a
// phrase that completes the sentence "the reply has ...".
func problemOf(body fields, request *message, want field) string {
	value, has := body[want.name]
	id, hasID := body["msg_id"]
	switch {
	case text(body["type"]) != request.kind+"_ok":
		return "the wrong type"
	case want.name != "" && !has:
		return fmt.Sprintf("no %q field", want.name)
	case want.name != "" && !want.valid(value):
		return fmt.Sprintf("a value of the wrong type in %q", want.name)
	case hasID && !isWholeNumber(id):
		return `a non-integer "msg_id" field. Remove that field`
	}
	allowed := []string{"type", "in_reply_to", "msg_id"}
	if want.name != "" {
		allowed = append(allowed, want.name)
	}
	if name, found := otherField(body, allowed...); found {
		return fmt.Sprintf("an unexpected %q field", excerpt(name, 40))
	}
	if want.name == "txn" && !completesTransaction(value, request.fields()["txn"]) {
		return anotherTransaction
	}
	return ""
}

// otherField returns the alphabetically first field name in all that is not in allowed.
func otherField(all fields, allowed ...string) (first string, found bool) {
	for name := range all {
		if !slices.Contains(allowed, name) && (!found || name < first) {
			first, found = name, true
		}
	}
	return first, found
}

// completesTransaction reports whether the steps in a reply match the steps in the request,
// ignoring the results of reads.
func completesTransaction(value, request json.RawMessage) bool {
	var asked, steps [][3]json.RawMessage
	return json.Unmarshal(request, &asked) == nil && json.Unmarshal(value, &steps) == nil &&
		slices.EqualFunc(asked, steps, func(a, b [3]json.RawMessage) bool {
			return text(a[0]) == text(b[0]) && slices.Equal(a[1], b[1]) && (text(a[0]) == "r" || slices.Equal(a[2], b[2]))
		})
}

// formOf returns an example of a valid reply to the given type of request.
func formOf(kind string, id int64, want field) string {
	example := fmt.Sprintf(`{"type":"%s_ok","in_reply_to":%d`, kind, id)
	if want.name != "" {
		example += fmt.Sprintf(",%q:%s", want.name, want.example)
	}
	return example + "}"
}

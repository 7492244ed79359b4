package strictjson

import (
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// Decode decodes text into the value that into points to. It matches field names case-insensitively,
// and stores a number in an interface value as a [jsonv1.Number]. Errors name the invalid field.
//
// Decode rejects unknown fields and duplicate keys. It also rejects unpaired UTF-16 surrogates,
// because replacing them with U+FFFD could make two different strings equal.
func Decode(text []byte, into any) error {
	return explain(text, json.Unmarshal(text, into, strict))
}

// DecodeLoosely is like [Decode], but accepts everything that [jsonv1.Unmarshal] accepts, and
// produces the same values. Use it for text that other programs or releases write.
func DecodeLoosely(text []byte, into any) error {
	return explain(text, json.Unmarshal(text, into, loose))
}

var (
	// loose selects version 2's errors, which include the path even if an UnmarshalJSON method fails.
	loose = json.JoinOptions(jsonv1.DefaultOptionsV1(), jsonv1.ReportErrorsWithLegacySemantics(false))

	strict = json.JoinOptions(
		loose,
		json.RejectUnknownMembers(true),
		jsontext.AllowDuplicateNames(false),
		jsontext.AllowInvalidUTF8(false),
		json.WithUnmarshalers(json.JoinUnmarshalers(json.UnmarshalFromFunc(readNumber), json.UnmarshalFromFunc(readRaw))),
	)
)

// readNumber preserves the digits of a number, which a float64 could round.
func readNumber(d *jsontext.Decoder, into *any) error {
	if d.PeekKind() != jsontext.KindNumber {
		return errors.ErrUnsupported // selects the default behaviour
	}
	number, err := d.ReadValue()
	*into = jsonv1.Number(number)
	return err
}

// readRaw reads the next value without decoding it. It allows duplicate keys within the value,
// because the code that decodes the value later can report them in context.
func readRaw(d *jsontext.Decoder, into *jsontext.Value) error {
	return json.UnmarshalDecode(d, into, jsontext.AllowDuplicateNames(true), json.WithUnmarshalers(nil))
}

// explain rewrites an error from decoding text, because the library's messages name Go types.
func explain(text []byte, err error) error {
	if err == nil {
		return nil
	}
	if _, invalid := Parse(text); invalid != nil {
		return invalid
	}
	if e, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		// The grammar is valid, so the error concerns a key or the contents of a string.
		const escapeLength = len(`\uFFFF`)
		field, problem, rest := e.JSONPointer, e.Err, text[e.ByteOffset:]
		switch {
		case e.Err == jsontext.ErrDuplicateName && jsontext.Value(text).IsValid(): // the keys differ in case
			field, problem = field.Parent(), fmt.Errorf("%s: duplicate field", field.LastToken())
		case e.Err == jsontext.ErrDuplicateName:
			field, problem = field.Parent(), fmt.Errorf("%s: duplicate key", field.LastToken())
		case rest[0] == '\\':
			problem = fmt.Errorf("%s is an unpaired UTF-16 surrogate", rest[:escapeLength])
		}
		outermost, _, _ := strings.Cut(fieldPath(field), ".")
		return inField(outermost, problem)
	}
	e, ok := errors.AsType[*json.SemanticError](err)
	if !ok {
		return err
	}
	mistyped := MistypedError{Field: fieldPath(e.JSONPointer), Got: kindNames[e.JSONKind], Want: Wanted(e.GoType)}
	// An UnmarshalJSON method receives every kind of value, but UnmarshalText receives only strings.
	methodWasCalled := hasMethod[json.Unmarshaler](e.GoType) || e.JSONKind == jsontext.KindString
	switch {
	case e.Err == json.ErrUnknownName:
		return fmt.Errorf("unknown field %q", e.JSONPointer.LastToken())
	case e.Err == strconv.ErrSyntax || e.Err == strconv.ErrRange:
		mistyped.Got += " " + string(e.JSONValue)
	case e.Err != nil && methodWasCalled:
		return inField(mistyped.Field, e.Err)
	}
	return mistyped
}

var kindNames = map[jsontext.Kind]string{
	jsontext.KindNull: "null", jsontext.KindFalse: "bool", jsontext.KindTrue: "bool", jsontext.KindString: "string",
	jsontext.KindNumber: "number", jsontext.KindBeginArray: "array", jsontext.KindBeginObject: "object",
}

// fieldPath joins the keys in p with dots, and omits array indexes.
func fieldPath(p jsontext.Pointer) string {
	var keys []string
	for token := range p.Tokens() {
		if _, err := strconv.Atoi(token); err != nil {
			keys = append(keys, token)
		}
	}
	return strings.Join(keys, ".")
}

// inField prefixes err with the field's name, unless the error concerns the top-level value.
func inField(field string, err error) error {
	if field == "" {
		return err
	}
	return fmt.Errorf("%s: %w", field, err)
}

package linearizability

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"

	"quorumlab/internal/checkers/position"
)

// isNull reports whether a field is absent or null.
func isNull(raw json.RawMessage) bool { return raw == nil || raw[0] == 'n' }

// isPlainText reports whether raw is a JSON string that has no escape sequences and cannot be
// mistaken for an integer.
func isPlainText(raw json.RawMessage) bool {
	return len(raw) > 1 && raw[0] == '"' && (raw[1] > '9' || raw[1] == '"') && bytes.IndexByte(raw, '\\') < 0
}

func isList(raw json.RawMessage) bool { return raw != nil && raw[0] == '[' }

func isEmptyList(raw json.RawMessage) bool {
	return isList(raw) && len(bytes.TrimSpace(raw[1:len(raw)-1])) == 0
}

// text decodes a JSON string, or converts a JSON integer to its decimal string.
func (p *lineParser) text(field string, raw json.RawMessage) (string, error) {
	value, err := parseScalar(field, raw)
	if err != nil {
		return "", err
	}
	var text string
	switch value := value.(type) {
	case string:
		text = value
		if p.digits == 0 && isInteger(text) {
			p.digits = p.line
		}
	case int64:
		text = strconv.FormatInt(value, 10)
		if p.number == 0 {
			p.number = p.line
		}
	default:
		return "", fmt.Errorf("%s: %s is neither a string nor an integer", field, raw)
	}
	if p.number > 0 && p.digits > 0 {
		return "", position.Errorf("%s: %s: the file has an integer value on %v but a string of digits on %v; use a single type",
			field, string(raw), position.Line(p.number), position.Line(p.digits))
	}
	return text, nil
}

// isInteger reports whether text is the canonical decimal form of an int64.
func isInteger(text string) bool {
	if text == "" || !startsNumber(text[0]) {
		return false
	}
	n, err := strconv.ParseInt(text, 10, 64)
	return err == nil && strconv.FormatInt(n, 10) == text
}

// startsNumber reports whether c can be the first byte of a JSON number.
func startsNumber(c byte) bool {
	isDigit := '0' <= c && c <= '9'
	return isDigit || c == '-'
}

func parseInteger(field string, raw json.RawMessage) (int64, error) {
	value, err := parseScalar(field, raw)
	if err != nil {
		return 0, err
	}
	n, isInteger := value.(int64)
	if !isInteger {
		return 0, fmt.Errorf("%s: %s is not an integer", field, raw)
	}
	return n, nil
}

// parseScalar decodes a JSON null, boolean, string or integer into nil, a bool, a string or an
// int64, respectively.
func parseScalar(field string, raw json.RawMessage) (any, error) {
	switch raw[0] {
	case 'n':
		return nil, nil
	case 't', 'f':
		return raw[0] == 't', nil
	case '"':
		if bytes.IndexByte(raw, '\\') < 0 {
			return string(raw[1 : len(raw)-1]), nil
		}
		var s string
		err := json.Unmarshal(raw, &s)
		return s, err
	case '[', '{':
		return nil, fmt.Errorf("%s: %s is not a scalar value", field, raw)
	}
	n, err := strconv.ParseInt(string(raw), 10, 64)
	if err != nil {
		return nil, fmt.Errorf("%s: %s is not a 64-bit integer", field, raw)
	}
	return n, nil
}

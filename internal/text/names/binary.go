package names

import (
	"encoding/hex"
	"strings"
	"unicode"
	"unicode/utf8"
)

// EncodeBinary returns data unchanged if it is text, and otherwise in the form binary(00ff). Unlike
// [EscapeBinary], it also encodes control characters, and can be reversed with [DecodeBinary].
func EncodeBinary(data string) string {
	if needsEncoding(data) {
		return "binary(" + hex.EncodeToString([]byte(data)) + ")"
	}
	return data
}

// DecodeBinary is the inverse of [EncodeBinary]. It returns any other text unchanged.
func DecodeBinary(text string) string {
	digits, hasPrefix := strings.CutPrefix(text, "binary(")
	digits, hasSuffix := strings.CutSuffix(digits, ")")
	if !hasPrefix || !hasSuffix {
		return text
	}
	data, err := hex.DecodeString(digits)
	if err != nil || !needsEncoding(string(data)) {
		return text
	}
	return string(data)
}

// needsEncoding reports whether data is binary, or could be mistaken for encoded data.
func needsEncoding(data string) bool {
	isInvisible := func(r rune) bool { return unicode.IsControl(r) && !strings.ContainsRune("\t\r\n", r) }
	return !utf8.ValidString(data) || strings.ContainsFunc(data, isInvisible) || DecodeBinary(data) != data
}

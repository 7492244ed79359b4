package names

import (
	"fmt"
	"hash/crc32"
	"strings"
	"unicode"
	"unicode/utf8"
)

// maxFileName leaves space for a protocol name, a seed and an extension within the usual 255-byte
// limit on file names.
const maxFileName = 100

// File converts text to a file name that is valid on every file system and cannot be mistaken for a
// flag or a path. It joins the words in text with separator, so "crash 2/3" becomes "crash-2-3". It
// returns "" if text contains no words.
func File(text, separator string) string {
	isSeparator := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '_' }
	name := strings.Join(strings.FieldsFunc(text, isSeparator), separator)
	if isDevice(name) {
		return name + "_"
	}
	if len(name) <= maxFileName {
		return name
	}
	checksum := fmt.Sprintf("-%08x", crc32.ChecksumIEEE([]byte(name))) // long names often differ only at the end
	end := maxFileName - len(checksum)
	for !utf8.RuneStart(name[end]) {
		end--
	}
	return name[:end] + checksum
}

// isDevice reports whether name is a reserved device name on Windows.
func isDevice(name string) bool {
	switch upper := strings.ToUpper(name); {
	case upper == "CON", upper == "PRN", upper == "AUX", upper == "NUL":
		return true
	case len(upper) == len("COM1") && unicode.IsDigit(rune(upper[3])):
		return upper[:3] == "COM" || upper[:3] == "LPT"
	}
	return false
}

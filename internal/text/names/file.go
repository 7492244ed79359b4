package names

import (
	"fmt"
	"hash/crc32"
	"strings"
	"unicode"
	"unicode/utf8"
)

// maxFileName leaves room for a protocol, a seed and an ending within the 255 bytes that file systems allow.
const maxFileName = 100

// File returns a name that every file system accepts, and that no shell takes for a flag or a path. It joins the words of
// a text with a separator, so "crash 2/3" becomes "crash-2-3". It is empty if the text has no word.
func File(text, separator string) string {
	isSeparator := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '_' }
	name := strings.Join(strings.FieldsFunc(text, isSeparator), separator)
	if isDevice(name) {
		return name + "_"
	}
	if len(name) <= maxFileName {
		return name
	}
	checksum := fmt.Sprintf("-%08x", crc32.ChecksumIEEE([]byte(name))) // long names often differ only at their ends
	end := maxFileName - len(checksum)
	for !utf8.RuneStart(name[end]) {
		end--
	}
	return name[:end] + checksum
}

// isDevice reports whether Windows reserves a name.
func isDevice(name string) bool {
	switch upper := strings.ToUpper(name); {
	case upper == "CON", upper == "PRN", upper == "AUX", upper == "NUL":
		return true
	case len(upper) == len("COM1") && unicode.IsDigit(rune(upper[3])):
		return upper[:3] == "COM" || upper[:3] == "LPT"
	}
	return false
}

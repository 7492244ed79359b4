// Package names provides helpers for messages: suggestions for misspelled names, plurals, lists, and
// errors that identify a field. It also removes control characters from user text, and builds safe
// file names and coverage point keys.
package names

import (
	"fmt"
	"strings"
	"unicode"
)

// maxEditDistance is the maximum number of typos for which a name is still suggested.
const maxEditDistance = 2

// Suggest returns a hint to append to an "unknown name" error. The hint is the result of [Similar]
// or, if no name is similar, a list of all known names.
func Suggest(name string, known []string) string {
	if similar := Similar(name, known); similar != "" {
		return similar
	}
	return "want one of " + strings.Join(known, ", ")
}

// Similar returns a suggestion such as "did you mean leader-crash?" that lists the known names
// closest to name or, failing that, those that start with name. It returns "" if there are no
// candidates.
func Similar(name string, known []string) string {
	var nearest []string
	best := min(maxEditDistance, len(name)/3)
	for _, k := range known {
		d := distance(strings.ToLower(name), strings.ToLower(k))
		if d < best {
			best, nearest = d, nil
		}
		if d == best {
			nearest = append(nearest, k)
		}
	}
	if len(nearest) == 0 && len(name) > 2 {
		for _, k := range known {
			if strings.HasPrefix(k, name) {
				nearest = append(nearest, k)
			}
		}
	}
	if len(nearest) == 0 {
		return ""
	}
	return "did you mean " + strings.Join(nearest, " or ") + "?"
}

// distance returns the optimal string alignment distance between a and b: the number of byte
// insertions, deletions, substitutions and adjacent transpositions needed to turn a into b.
func distance(a, b string) int {
	before, last, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		before, last, row = last, row, before
		row[0] = i + 1
		for j := range len(b) {
			replaced := last[j]
			if a[i] != b[j] {
				replaced++
			}
			row[j+1] = min(last[j+1]+1, row[j]+1, replaced)
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				row[j+1] = min(row[j+1], before[j-1]+1)
			}
		}
	}
	return row[len(b)]
}

// UnknownOperation is the error for a history that contains an operation which no model supports.
type UnknownOperation struct {
	Name  string
	Known []string
}

func (e UnknownOperation) Error() string {
	return fmt.Sprintf("op: unknown operation %q; want one of %s", e.Name, strings.Join(e.Known, ", "))
}

// LowerFirst converts the first letter of name to lower case, unless name is an acronym such as
// TTL.
func LowerFirst(name string) string {
	if len(name) > 1 && name == strings.ToUpper(name) {
		return name
	}
	runes := []rune(name)
	runes[0] = unicode.ToLower(runes[0])
	return string(runes)
}

// Package names tells users which names they may have meant, and counts things in messages. It also has the
// errors that name a field, and the keys of marks.
package names

import (
	"fmt"
	"strings"
)

// maxEditDistance is the number of wrong letters in a name that is still recognised.
const maxEditDistance = 2

// Suggest ends the error for an unknown name, with [Similar] or a list of all known names.
func Suggest(name string, known []string) string {
	if similar := Similar(name, known); similar != "" {
		return similar
	}
	return "want one of " + strings.Join(known, ", ")
}

// Similar returns a question such as "did you mean leader-crash?" if known names are similar or
// begin with the name, and otherwise nothing.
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

// distance returns how many bytes have to be inserted, deleted, replaced or exchanged with their
// neighbour to turn one text into the other (optimal string alignment).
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

// UnknownOperation is the error for an operation of a history that no model has.
type UnknownOperation struct {
	Name  string
	Known []string
}

func (e UnknownOperation) Error() string {
	return fmt.Sprintf("op: %q is not one of %s", e.Name, strings.Join(e.Known, ", "))
}

package names

import (
	"maps"
	"slices"
	"strings"
)

// during separates the coverage point from the fault kind in the keys that [MarkDuring] returns. It
// must never change, because these keys appear in results files and JSON output.
const during = " during "

// MarkDuring returns the key under which a coverage point is counted while a fault of the given
// kind is active. The coverage point is always counted under its own name as well.
func MarkDuring(mark, kind string) string { return mark + during + kind }

// MarksAlone returns the names of the coverage points in counts, in sorted order. It excludes the
// keys created by [MarkDuring], which count a coverage point during a particular kind of fault.
func MarksAlone(counts map[string]int) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(counts)), func(key string) bool {
		plain, _, found := strings.CutLast(key, during)
		return found && counts[plain] > 0
	})
}

package names

import (
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
)

var fileNames = map[string]string{
	"leader-crash":     "leader-crash",
	"crash 2/3":        "crash-2-3",
	"TestA/with_votes": "TestA-with_votes",
	"../../up":         "up",
	`C:\a?b*<c>|"d"`:   "C-a-b-c-d",
	"-flag.":           "flag",
	"v1.2":             "v1-2",
	"größe":            "größe",
	"nul":              "nul_",
	"com1.x":           "com1-x",
	"/:?":              "",
}

func TestFile(t *testing.T) {
	for text, want := range fileNames {
		assert.Equal(t, want, File(text, "-"))
	}
	long := strings.Repeat("ä", 200)
	assert.NotEqual(t, File(long+"1", "-"), File(long+"2", "-"))
}

func FuzzFile(f *testing.F) {
	for text := range fileNames {
		f.Add(text)
	}
	f.Add(strings.Repeat("ä", 200))
	f.Fuzz(func(t *testing.T, text string) {
		name := File(text, "-")
		assert.True(t, name == "" || filepath.IsLocal(name) && utf8.ValidString(name) && name[0] != '-', name)
		assert.False(t, strings.ContainsAny(name, `/\:*?"<>| `), name)
		assert.LessOrEqual(t, len(name), maxFileName)
	})
}

package reports

import (
	"os"
	"syscall"
	"testing"
)

// TestOldContent moves the content of old files into files that look new.
func TestOldContent(t *testing.T) {
	check(t, os.Chdir(*shared))
	if _, err := os.Stat("copied"); err != nil {
		return // an earlier run has done it
	}
	write := func(name, text string) { check(t, os.WriteFile(name, []byte(text), 0o644)) }

	check(t, os.RemoveAll("golden"))
	check(t, os.Mkdir("golden", 0o755))
	write("golden/a", "golden/a")

	check(t, os.Remove("aliased"))
	write("link/aliased", "aliased")

	check(t, syscall.Unlink("unlinked"))
	write("unlinked", "unlinked")

	write("copy", "copied")
	check(t, os.Remove("copied"))

	write("reserved", "")
	check(t, syscall.Rename("renamed", "reserved"))

	check(t, os.Rename("stashed", os.TempDir()+"/stash"))
}

package planted_test

import (
	"flag"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/scenarios/planted"
)

var update = flag.Bool("update", false, "regenerate the patches that git apply rejects")

// The built-in patches must apply with plain git apply, which is stricter than our parser.
func TestGitApply(t *testing.T) {
	testflags.OnlySlow(t)
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("needs git")
	}
	gitApplies(t, "patches")
	gitApplies(t, "server")
}

func gitApplies(t *testing.T, folder string) {
	bugs, err := planted.ReadDir(folder)
	require.NoError(t, err)
	for _, b := range bugs {
		t.Run(b.Name, func(t *testing.T) {
			patch := filepath.Join(folder, b.Name+".patch")
			gitApply := func() ([]byte, error) {
				return exec.Command("git", "-C", root, "apply", "--check", filepath.Join("scenarios", "planted", patch)).CombinedOutput()
			}
			out, err := gitApply()
			if err != nil && *update {
				require.NoError(t, os.WriteFile(patch, []byte(b.Story+"\n\n"+freshDiff(t, b)), 0o644))
				out, err = gitApply()
			}
			assert.NoError(t, err, "%sRun go test ./scenarios/planted -run TestGitApply -update", out)
		})
	}
}

// freshDiff returns a bug's diff against the current source.
func freshDiff(t *testing.T, b planted.Bug) (diff string) {
	changed, err := b.Apply(root)
	require.NoError(t, err, "edit the patch by hand")
	after := filepath.Join(t.TempDir(), "after")
	for _, path := range slices.Sorted(maps.Keys(changed)) {
		require.NoError(t, os.WriteFile(after, changed[path], 0o644))
		out, _ := exec.Command("git", "diff", "--no-index", "--no-color", "--no-ext-diff", "-U3", filepath.Join(root, path), after).Output() // exit code 1 means that the files differ
		_, hunks, found := strings.Cut(string(out), "\n@@")
		require.True(t, found, "no difference in %s", path)
		diff += "--- a/" + path + "\n+++ b/" + path + "\n" + hunkTitle.ReplaceAllString("@@"+hunks, "$1")
	}
	return diff
}

// hunkTitle matches a hunk header. We remove the function name that follows it, which would become stale.
var hunkTitle = regexp.MustCompile(`(?m)^(@@ [^@]* @@).*`)

// A patch still applies after its code has moved to a merged or split file.
func TestMovedCode(t *testing.T) {
	b, err := planted.Parse("bug", `--- a/lab/old.go
+++ b/lab/old.go
@@ -3,3 +3,3 @@
 import (
-	"slices"
+	"math/rand/v2"
 )
@@ -7,3 +7,3 @@
 func a() {
-	slices.Sort(x)
+	rand.Int()
 }
@@ -17,3 +17,2 @@
 func b() {
-	slices.Reverse(x)
 }
`)
	require.NoError(t, err)
	const (
		head  = "package lab\n\nimport (\n\t\"slices\"\n)\n"
		funcA = "func a() {\n\tslices.Sort(x)\n}\n"
		funcB = "func b() {\n\tslices.Reverse(x)\n}\n"
		other = "var y = slices.Clone(x)\n"
	)
	dir := t.TempDir()
	write := func(path, text string) {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, path)), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(dir, path), []byte(text), 0o644))
	}
	write("lab/merged.go", head+other+funcA)
	write("raft/same.go", head+funcB)
	_, err = b.Apply(dir)
	assert.ErrorContains(t, err, "old.go does not exist", "the search must not cross into another top-level directory")

	write("lab/sub/split.go", head+funcB)
	want := map[string][]byte{
		"lab/merged.go":    []byte("package lab\n\nimport \"math/rand/v2\"\n\nimport (\n\t\"slices\"\n)\n" + other + "func a() {\n\trand.Int()\n}\n"),
		"lab/sub/split.go": []byte("package lab\n\nimport (\n)\nfunc b() {\n}\n"),
	}
	changed, err := b.Apply(dir)
	require.NoError(t, err)
	assert.Equal(t, want, changed)
	write("lab/old.go", "package lab\n")
	changed, err = b.Apply(dir)
	require.NoError(t, err)
	assert.Equal(t, want, changed, "the patch must follow its code even if the old file still exists")

	write("lab/twin.go", head+funcB)
	_, err = b.Apply(dir)
	assert.ErrorContains(t, err, "does not apply to lab/old.go", "an ambiguous match must be rejected")
}

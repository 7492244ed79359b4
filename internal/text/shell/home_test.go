package shell

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func setHome(t *testing.T, dir string) {
	original := home
	home = filepath.FromSlash(dir)
	t.Cleanup(func() { home = original })
}

func TestWithoutHome(t *testing.T) {
	for _, c := range []struct{ home, text, want string }{
		{"/home/ann", "at /home/ann/go/pkg/mod/a@v1/a.go:7 +0x1", "at ~/go/pkg/mod/a@v1/a.go:7 +0x1"},
		{"/home/ann", "open /home/ann: is a directory", "open ~: is a directory"},
		{"/home/ann", "/home/ann:/home/ann/bin:/home/ann", "~:~/bin:~"},
		{"/home/ann", `{"text":"f()\n\t/home/ann/a.go:7"}`, `{"text":"f()\n\t~/a.go:7"}`},
		{"/home/ann", "/home/anna/a /home/ann-2/a /mnt/home/ann/a", "/home/anna/a /home/ann-2/a /mnt/home/ann/a"},
		{"/home/a+b (c)", "/home/a+b (c)/a", "~/a"},
		{"/root", `key "/root/a" at /root/go/a.go:7`, `key "/root/a" at ~/go/a.go:7`},
		{"", "/home/ann/a", "/home/ann/a"},
	} {
		setHome(t, c.home)
		assert.Equal(t, c.want, WithoutHome(c.text))
	}
}

func TestRootDirectoryIsNoHome(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows ignores HOME")
	}
	for variable, want := range map[string]string{"/": "", "": "", "relative": "", "/home/ann/": "/home/ann"} {
		t.Setenv("HOME", variable)
		assert.Equal(t, want, findHome(), variable)
	}
}

// A real shell must expand each word for the user who runs the command.
func TestSharedLineUsesReadersHome(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs sh")
	}
	setHome(t, "/home/ann")
	for word, want := range map[string]string{
		"/home/ann":                "/home/bob b",
		"/home/ann/a b.json":       "/home/bob b/a b.json",
		"/home/ann/it's $x\"`a`\\": "/home/bob b/it's $x\"`a`\\",
		"-data=/home/ann/a":        "-data=/home/bob b/a",
		"-data=/home/ann/$x":       "-data=/home/bob b/$x",
		"/home/anna/a":             "/home/anna/a",
		"key=/home/ann/a":          "key=/home/ann/a",
	} {
		command := exec.Command("sh", "-c", SharedLine("printf", "[%s]", word))
		command.Env = append(os.Environ(), "HOME=/home/bob b")
		out, err := command.Output()
		require.NoError(t, err, word)
		assert.Equal(t, "["+want+"]", string(out))
	}
	assert.Equal(t, "mv /home/ann/a b", Line("mv", "/home/ann/a", "b"), "an operator may log in as another user")
	assert.NotContains(t, Quorumlab("replay", "/home/ann/a")+GoTest("TestX", "-data=/home/ann/a"), "/home/ann")
}

func TestFileInModuleIsRelativeToPackage(t *testing.T) {
	module := filepath.Join(t.TempDir(), "module")
	require.NoError(t, os.MkdirAll(filepath.Join(module, "pkg"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(module, "go.mod"), nil, 0o644))
	t.Chdir(filepath.Join(module, "pkg"))
	outside := filepath.Join(module+"2", "a.json")
	for name, want := range map[string]string{
		filepath.Join(module, "_artifacts", "a.json"): "../_artifacts/a.json",
		filepath.Join(module, "pkg", "a.json"):        "./a.json",
		outside:                                       outside,
		"testdata/a.json":                             "testdata/a.json",
		`{"seed":1}`:                                  `{"seed":1}`,
	} {
		assert.Equal(t, want, FlagFile(name))
	}
}

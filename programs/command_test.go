package programs_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// commands runs the matching tests in testdata/commands, and returns their output and whether they
// passed. It also checks that they leave no processes or files behind.
func commands(t *testing.T, pattern string, flags ...string) (out string, passed bool) {
	t.Helper()
	return leavesNothing(t, testdata(t, "commands", pattern, flags...))
}

func leavesNothing(t *testing.T, c *exec.Cmd) (out string, passed bool) {
	t.Helper()
	temporary := t.TempDir()
	c.Env = append(os.Environ(), "TMPDIR="+temporary)
	text, err := c.CombinedOutput()
	folders, _ := filepath.Glob("/proc/[0-9]*/cwd")
	for _, link := range folders {
		folder, _ := os.Readlink(link)
		assert.False(t, strings.HasPrefix(folder, temporary), "a process is still running: %s", link)
	}
	left, _ := filepath.Glob(filepath.Join(temporary, "quorumlab-*"))
	assert.Empty(t, left)
	return string(text), err == nil
}

func TestCorrectCommandProgramsPass(t *testing.T) {
	check := func(t *testing.T, pattern string, flags ...string) {
		out, passed := commands(t, pattern, append(flags, "-test.v")...)
		assert.True(t, passed, out)
		assert.NotContains(t, out, "share package variables")
	}
	check(t, "TestGraceful|TestUpgrade|TestKilledOnly|TestArgs", "-seed", "3", "-seeds", "1") // omits TestTwoPrograms, which TestLogsAreReproducible runs
	t.Run("all seeds", func(t *testing.T) {
		testflags.OnlyExhaustive(t)
		check(t, "TestTwoPrograms|TestGraceful|TestUpgrade|TestKilledOnly|TestEveryCrashPoint")
	})
}

// A program in another module follows that module's go directive, as it does outside the simulator.
func TestOtherModuleKeepsItsGoVersion(t *testing.T) {
	slow(t)
	testflags.NeverCache()
	plain, err := exec.Command("go", "-C", "testdata/commands/other", "run", "-ldflags=-w", "./cmd/web", "plain").CombinedOutput()
	require.NoError(t, err, "%s", plain)
	require.Equal(t, "shared loop variable: true, in a newer file: false, panic(nil): <nil>, wildcards: true, Seed works: false", string(plain))
	t.Setenv("WANTED", string(plain))
	out, passed := commands(t, "TestOtherModule")
	assert.True(t, passed, out)
}

func TestGarbageCollectionIsDeterministic(t *testing.T) {
	out, passed := commands(t, "TestCollector", "-seed", "2", "-test.v")
	assert.True(t, passed, out)
	assert.Contains(t, out, "share package variables")
}

// This test triggers each kind of failure with a planted bug or a user error, and checks the report.
func TestCommandProgramFailuresAreReported(t *testing.T) {
	out, _ := commands(t, "TestBad.*", "-shrink=false")
	reports := reportsOf(out, "TestBad")
	for name, wanted := range map[string][]string{
		"Forgets":         {"Linearizability: ", "db (S1)"},
		"NeverReplicates": {"Linearizability: "},
		"Unsynced":        {"Linearizability: "},
		"CrashPoint":      {"Linearizability: ", "unsynced data on db after "},
		"Stubborn":        {"Linearizability: "},
		"Upgrade":         {"Liveness: ", "db: upgrade"},
		"Replica":         {"replica is still exiting repeatedly", "exit status 2", "flag provided but not defined: -folow"},
		"Assertion":       {"has one key: assertion failed at main.go:"},
		"Panic":           {"panic: out of ideas", "last words", "main.misbehave"},
		"Fatal":           {"fatal error: sync: unlock of unlocked mutex", "on db"},
		"Unreached":       {`"finds values" at main.go:`, "was never true"},
		"Invariant":       {"Invariant: there are two keys"},
		"Check":           {"Check: Get", "connection refused"},
		"Library":         {"package library is not a main package"},
		"Unfinished":      {`programs.Command("./unfinished")`, "undefined: missing"},
		"C":               {"cannot run C code", "commands/withc"},
		"Folder":          {"does not exist; specify the directory of a main package"},
		"Import":          {`programs.Command("cmd/db")`, "./cmd/db"},
	} {
		for _, text := range wanted {
			assert.Contains(t, reports[name], text, name)
		}
		assert.NotContains(t, reports[name], "not deterministic", name)
	}
	assert.Regexp(t, `assertion failed at main\.go:\d+: 2\b`, reports["Assertion"])
}

func TestCommandProgramFailureIsShrunk(t *testing.T) {
	testflags.OnlyExhaustive(t) // TestVolatileStoreFailureReport covers shrinking for a Func program
	out, _ := commands(t, "TestBadForgets")
	assert.Contains(t, out, ", shrunk to ")
	assert.Contains(t, out, "and 1 fault:", "the run must shrink to a single fault")
}

// A passing run writes a log for each machine, and the same seed always produces the same logs.
func TestLogsAreReproducible(t *testing.T) {
	logs := func(seed string) map[string]string {
		folder, all := t.TempDir(), make(map[string]string)
		out, passed := commands(t, "TestTwoPrograms", "-seed", seed, "-test.artifacts", "-test.outputdir", folder)
		require.True(t, passed, out)
		require.NoError(t, filepath.WalkDir(folder, func(path string, _ os.DirEntry, err error) error {
			if name, is := strings.CutSuffix(path, ".log"); is {
				text, _ := os.ReadFile(path)
				all[name[strings.LastIndex(name, "-")+1:]] = string(text)
			}
			return err
		}))
		return all
	}
	first := logs("1")
	assert.Equal(t, first, logs("1"))
	assert.Regexp(t, `(?m)^ +0\.000000 2026/12/01 00:00:00 api2 is \w+ since 17960832\d+ proxy-2$`, first["api2"])
	all := first["api1"] + first["api2"] + first["db"]
	assert.Contains(t, all, "--- crashes")
	seen := make(map[string]bool)
	for _, start := range regexp.MustCompile(`is (\w+) since (\d+)`).FindAllStringSubmatch(all, -1) {
		assert.False(t, seen[start[1]] || seen[start[2]], "each process must have distinct random numbers and a distinct start time: %s", start[0])
		seen[start[1]], seen[start[2]] = true, true
	}
	assert.Greater(t, len(seen), 6)
}

func TestCodeCoverageIncludesSimulatedPrograms(t *testing.T) {
	testflags.OnlyExhaustive(t) // links six binaries
	testflags.NeverCache()
	cover := func(pattern string, flags ...string) (out string, passed bool) {
		arguments := []string{"test", "./testdata/commands", "./testdata/commands/store", "-vet=off", "-count=1", "-run", "^(" + pattern + ")$"}
		return leavesNothing(t, exec.Command("go", append(arguments, flags...)...))
	}
	profile := filepath.Join(t.TempDir(), "cover.out")
	out, passed := cover("TestGraceful|TestFunctionIsCovered", "-coverprofile", profile, "-coverpkg", "./testdata/commands/store,./testdata/commands/library")
	require.True(t, passed, out)
	text, err := exec.Command("go", "tool", "cover", "-func", profile).CombinedOutput()
	require.NoError(t, err, "%s", text)
	assert.Regexp(t, `load\s+100.0%`, string(text), "coverage must be recorded for a Command program")
	assert.Regexp(t, `misbehave\s+1\d.\d%`, string(text))
	assert.Regexp(t, `Idle\s+100.0%`, string(text), "coverage must be recorded for a Func program")

	out, _ = cover("TestGraceful", "-coverpkg", "./testdata/commands/store")
	assert.Regexp(t, `commands\s.*coverage: [1-9]\d\.\d%`, out, "coverage must include the command, although the test binary itself covers nothing")
}

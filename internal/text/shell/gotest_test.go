package shell

import (
	"flag"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestGoTest(t *testing.T) {
	own := strings.TrimSuffix(Self(), " quorumlab/internal/text/shell") // go test and its flags
	assert.Regexp(t, "^go test( |$)", own)
	assert.Equal(t, own+" quorumlab/internal/text/shell -run '^TestX$/^a\\(b\\)#01$' -seed 7", GoTest("TestX/a(b)#01", "-seed", "7"))
}

func TestPackageFlags(t *testing.T) {
	for given, want := range map[string]string{
		"":                              "",
		"-flawed":                       "-flawed",
		"-flawed=false -servers 5":      "-flawed=false -servers=5",
		"-name=":                        "-name=",
		"-test.run=X -quorumlab.seed=2": "",
		"-seed 2 -seeds 3":              "-seeds=3", // -seeds belongs to the package under test, whereas -seed belongs to Quorumlab
		"-update -grade -func x":        "",
	} {
		flags := flag.NewFlagSet("", flag.ContinueOnError)
		for _, name := range []string{"flawed", "update", "grade"} {
			flags.Bool(name, false, "")
		}
		for _, name := range []string{"servers", "name", "seeds", "test.run", "quorumlab.seed", "quorumlab.seeds"} {
			flags.String(name, "", "")
		}
		flags.Var(flags.Lookup("quorumlab.seed").Value, "seed", "")
		flags.Func("func", "", func(string) error { return nil })
		assert.NoError(t, flags.Parse(strings.Fields(given)))
		assert.Equal(t, want, strings.Join(packageFlags(flags, []string{"-grade"}), " "), given)
	}
}

func TestPatternIsQuotedForEachShell(t *testing.T) {
	for _, name := range []string{"leader's_crash", "‘a’", `a\'b`} {
		assert.Regexp(t, pattern(name), name)
		assert.NotRegexp(t, apostrophe, pattern(name))
	}
}

func TestFindFlagValueInGoCommand(t *testing.T) {
	for command, want := range map[string]string{
		"go test .":                              "",
		"go test -modfile old.mod .":             "old.mod",
		"go test --modfile=old.mod -mod=mod .":   "old.mod",
		"go test . -modfile a.mod -modfile=b":    "b",
		"go test . -args -modfile old.mod":       "",
		"go test -modfile a.mod . -args -x -mod": "a.mod",
	} {
		assert.Equal(t, want, flagIn(strings.Fields(command), "-modfile"), command)
	}
}

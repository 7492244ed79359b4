package main

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// checkout maps file names to their contents.
type checkout map[string]string

const releasedTypes = `
type Scenario struct{ Seeds int }
func (Scenario) Run() {}
type Sweep struct{ Runs int }
type Handler interface { Start(); Stop() }
type Ticker interface{ Tick() }
`

var releasedCheckout = checkout{
	"lab/lab.go":    "package lab" + releasedTypes,
	"docs/guide.md": "Implement `lab.Handler`, then call `Run` or `Scenario.Run`.\n" + goBlock("var s lab.Scenario\ns.Run()"),
}

func goBlock(code string) string { return "```go\n" + code + "\n```\n" }

func program(pkg, function, body string) string {
	return "package " + pkg + "\nimport \"quorumlab/lab\"\nfunc " + function + " {\n" + body + "\n}\n"
}

func (c checkout) write(t *testing.T) (root string) {
	root = t.TempDir()
	for name, text := range c {
		path := filepath.Join(root, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	}
	return root
}

// checkChanges applies changes to releasedCheckout and returns the results of checkNames without the module path.
func checkChanges(t *testing.T, changes checkout) (missing, undocumented []string) {
	list := filepath.Join(t.TempDir(), "exported.txt")
	require.NoError(t, writeNames(releasedCheckout.write(t), list))
	changed := maps.Clone(releasedCheckout)
	maps.Copy(changed, changes)
	missing, undocumented = checkNames(t, changed.write(t), list)
	shorten := func(names []string) []string {
		return strings.Fields(strings.ReplaceAll(strings.Join(names, " "), modulePath+"/", ""))
	}
	return shorten(missing), shorten(undocumented)
}

func TestUndocumentedNamesAreDetected(t *testing.T) {
	testflags.OnlySlow(t)
	for name, c := range map[string]struct {
		changes  checkout
		rejected string
	}{
		"every kind of name": {
			checkout{
				"lab/new.go":   "package lab\nconst C = 1\nvar V, v int\nfunc F() {}\ntype T struct{ F, f int }\nfunc (*Sweep) M() {}\ntype A = Sweep",
				"lab/lab.go":   "package lab" + strings.NewReplacer("Seeds int", "Seeds, Extra int", "Stop()", "Stop(); Pause()").Replace(releasedTypes),
				"pool/pool.go": "package pool\nfunc F() {}",
			},
			"lab.C lab.V lab.F lab.T lab.T.F lab.Sweep.M lab.A lab.A.M lab.Scenario.Extra lab.Handler.Pause pool.F",
		},
		"packages that users cannot import": {
			checkout{
				"lab/internal/hook/hook.go": "package hook\nfunc F() {}",
				"lab/testdata/x/x.go":       "package x\nfunc F() {}",
				"lab/export_test.go":        "package lab\nfunc F() {}",
				"cmd/tool/main.go":          "package main\nfunc F() {}",
				"examples/abd/abd.go":       "package abd\nfunc F() {}",
			},
			"",
		},
		"promoted and generic members": {
			checkout{
				"lab/new.go": "package lab\ntype inner struct{ Depth int }\nfunc (inner) Dive() {}\n" +
					"type Box[T any] struct{ *inner; Scenario; Value T }\nfunc (Box[T]) Get() {}\nfunc (Box[T]) Put() {}",
				"docs/new.md": goBlock("b := lab.Box[int]{Value: 1, Scenario: lab.Scenario{}}\nb.Get()"),
			},
			"lab.Box.Depth lab.Box.Dive lab.Box.Put",
		},
		"the same word elsewhere": {
			checkout{
				"lab/new.go":          "package lab\nfunc (Sweep) Run() {}\nfunc Run() {}",
				"docs/new.md":         "Sweep.Run, `Sweep`, `Sweep.Runs`, `w.Run()`, `sim.Run`\n" + goBlock("// lab.Run\nt.Run(\"lab.Run\", lab.Sweep{})"),
				"docs/output.md":      "```text\n`lab.Run`\n```",
				"examples/a/a.go":     program("a", "f()", "lab.Scenario{}.Run(); _ = lab.Sweep{}"),
				"examples/b/local.go": program("b", "f()", "var lab struct{ Run func() }; lab.Run()"),
			},
			"lab.Sweep.Run lab.Run",
		},
		"uses outside the manual and the examples": {
			checkout{
				"lab/new.go":                 "package lab\nfunc F() {}",
				"CHANGELOG.md":               "`lab.F`",
				"docs/development/adding.md": "`lab.F`",
				"lab/caller.go":              "package lab\nfunc g() { F() }",
				"cmd/tool/main_test.go":      program("main", "TestF()", "lab.F()"),
				"lab/new_test.go":            program("lab_test", "TestF()", "lab.F()"),
				"lab/example_test.go":        program("lab_test", "TestExample()", "lab.F()"),
				"internal/a/example_test.go": program("a_test", "Example()", "lab.F()"),
			},
			"lab.F",
		},
		"uses in another package": {
			checkout{
				"lab/new.go":       "package lab\nfunc F() {}\nfunc (Sweep) Explain() {}\nfunc (Sweep) Unused() {}",
				"cmd/tool/main.go": program("main", "main()", "lab.F()"),
				"internal/a/a.go":  "package a\ntype Explainer interface{ Explain() }",
				"internal/b/b.go":  "package b\nimport \"quorumlab/internal/a\"\nvar e a.Explainer",
			},
			"lab.Sweep.Unused",
		},
		"uses in the manual and the examples": {
			checkout{
				"lab/new.go": "package lab\nfunc A() {}\nfunc B() {}\nfunc C() {}\nfunc D() {}\nfunc E() {}\nfunc (Sweep) Run() {}\n" +
					"type Server struct{ Port int }\nfunc NewServer() *Server\nfunc (*Server) Run() {}\ntype Plan struct{ Size int }",
				"README.md":            "Call `lab.A()` and `Sweep.Run`, and set `lab.Plan.Size`.",
				"docs/new.md":          goBlock("func f() { lab.B() }") + goBlock(program("main", "main()", "lab.C()")),
				"lab/example_test.go":  program("lab_test", "ExampleD()", "lab.D()"),
				"examples/a/a_test.go": program("a", "TestE()", "lab.E(); s := lab.NewServer(); s.Port = 1; s.Run()"),
			},
			"",
		},
		"an ambiguous mention": {
			checkout{
				"sim/sim.go":  "package sim\ntype Scenario struct{}\nfunc (Scenario) Run() {}",
				"docs/new.md": "`sim.Scenario`",
			},
			"sim.Scenario.Run",
		},
		"interfaces": {
			checkout{
				"lab/new.go": "package lab\nfunc (*Sweep) Start() {}\nfunc (*Sweep) Stop() {}\nfunc (Sweep) String() string\nfunc (Sweep) Error() string\n" +
					"func (Sweep) Tick() {}\nfunc (Sweep) Reset() {}\nfunc (Scenario) Start() {}\nfunc (Scenario) String() int",
			},
			"lab.Sweep.Tick lab.Sweep.Reset lab.Scenario.Start lab.Scenario.String",
		},
		"an embedded third-party type": {
			checkout{
				"lab/new.go":  "package lab\nimport \"example.org/other\"\ntype inner struct{ other.T }\ntype Server struct{ inner }\nfunc (Server) Start() {}",
				"docs/new.md": "`lab.Server`",
			},
			"lab.Server.Start lab.Server.T",
		},
		"released types that move behind aliases": {
			checkout{
				"internal/impl/impl.go": "package impl" + releasedTypes + "func (Sweep) Extra() {}\nfunc Helper() {}",
				"lab/lab.go": "package lab\nimport \"quorumlab/internal/impl\"\n" +
					"type (Scenario = impl.Scenario; Sweep = impl.Sweep; Handler = impl.Handler; Ticker = impl.Ticker)",
			},
			"lab.Sweep.Extra",
		},
	} {
		t.Run(name, func(t *testing.T) {
			missing, undocumented := checkChanges(t, c.changes)
			assert.Empty(t, missing)
			assert.ElementsMatch(t, strings.Fields(c.rejected), undocumented)
		})
	}
}

func TestRemovedName(t *testing.T) {
	missing, _ := checkChanges(t, checkout{"lab/lab.go": "package lab" + strings.Replace(releasedTypes, "Seeds", "seeds", 1)})
	assert.Equal(t, []string{"lab.Scenario.Seeds"}, missing)
}

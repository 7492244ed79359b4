package trace_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/trace"
)

// files returns the contents of a protocol's saved traces, by file name.
func files(t testing.TB, p trace.Protocol) map[string]string {
	folder := map[string]string{"raft": "../raft", "paxos": "../paxos", "synod": "../paxos/synod"}[p.Name]
	names, err := filepath.Glob(folder + "/testdata/traces/*")
	require.NoError(t, err)
	require.NotEmpty(t, names)
	all := make(map[string]string)
	for _, name := range names {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		all[filepath.Base(name)] = string(text)
	}
	return all
}

var protocols = []trace.Protocol{trace.Raft, trace.Paxos, trace.Synod}

// results matches the output block that follows a command in a trace.
var results = regexp.MustCompile(`(?m)^----\n(.+\n)*`)

// Parsing, running and printing a trace must reproduce the original file, even if an editor has
// changed its whitespace or the results have been removed.
func TestScriptRoundTrip(t *testing.T) {
	for _, p := range protocols {
		for name, text := range files(t, p) {
			for what, variant := range map[string]string{
				"unchanged":                text,
				"with a BOM and CRLF":      "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"),
				"with trailing whitespace": strings.ReplaceAll(text, "\n", " \t\n"),
				"without the last newline": strings.TrimSuffix(text, "\n"),
				"without results":          results.ReplaceAllString(text, ""),
			} {
				script, err := trace.Parse(variant)
				require.NoError(t, err, name)
				require.NoError(t, script.Run(trace.New(p)), "%s, %s", name, what)
				require.Equal(t, text, script.String(), "%s, %s", name, what)
			}
		}
	}
}

// Each error must identify the line and suggest a fix.
func TestInvalidScriptErrors(t *testing.T) {
	for text, want := range map[string]string{
		"timeout server=1": `line 1: there is no cluster yet; create one first with: cluster n=3`,
		"# a\ncluster n=3\n----\nok\n\ntiemout server=1": `line 6: unknown command "tiemout"; want one of: cluster log timeout heartbeat check fire`,
		"----\nok":                     `line 1: ---- is not preceded by a command`,
		"cluster n=0":                  `line 1: n: invalid value "0"; want a number between 1 and 50`,
		"cluster n=3 prevoting":        `line 1: unknown argument "prevoting"; usage: cluster n=3 [machines=4], or cluster n=3 prevote, or`,
		"cluster n=3 reads=lease":      `line 1: lease reads require the checkquorum setting; use: cluster checkquorum reads=lease`,
		"cluster n=3 reads=fast":       `line 1: reads: invalid value "fast"; want reads=index or reads=lease`,
		"cluster n=3 prevote=1":        `line 1: prevote does not take a value; use just prevote`,
		"cluster n=3 n=4":              `line 1: "cluster n=3 n=4": arguments must have the form name=value and must not be repeated`,
		"cluster\ntimeout":             `line 2: missing argument server; usage: timeout server=1`,
		"cluster\ntimeout server=4":    `line 2: server: invalid value "4"; want a number between 1 and 3`,
		"cluster\nheartbeat server=1":  `line 2: the heartbeat timer of S1 is not set; pending timers: election timer`,
		"cluster\ndeliver from=1 to=2": `line 2: no message is in flight from S1 to S2`,
		"cluster\ntimeout server=1\ndeliver from=1 to=2 nth=2": `line 3: nth is too large: the number of messages in flight from S1 to S2 is 1`,
		"cluster\ncut servers=(1":                              `line 2: servers=( is missing its closing parenthesis; for example, use servers=(1,2)`,
		"cluster\ncut servers=()":                              `line 2: servers is empty`,
		"cluster\nlog server=1 term=1 entries=(x)":             `line 2: entries: invalid value "x"; want the term of each entry, from 1 to 255, such as entries=(1,1,2)`,
		"cluster\nlog server=1 term=1 entries=(2)":             `line 2: raft: term is 1: it must be at least the last entry's term (2)`,
		"cluster\nstop server=1\nrequest server=1":             `line 3: server 1 is down; start it first with: start server=1`,
		"cluster\nstart server=1":                              `line 2: server 1 is already running`,
	} {
		script, err := trace.Parse(text)
		if err == nil {
			err = script.Run(trace.New(trace.Raft))
		}
		require.ErrorContains(t, err, want, "%q", text)
	}
	_, err := trace.Parse(strings.Repeat("x", 2<<20))
	require.ErrorContains(t, err, "the maximum is")
	_, err = trace.Parse(strings.Repeat("x\n", 20_000))
	require.ErrorContains(t, err, "line 10001: the trace has more than 10000 commands")
}

// FuzzScript runs arbitrary text as a script. Rerunning the printed script must produce the same results.
func FuzzScript(f *testing.F) {
	for _, p := range protocols {
		for _, text := range files(f, p) {
			f.Add(text)
		}
	}
	f.Add("cluster n=2\ntimeout server=1\\\n\nduplicate from=1 to=2\n----\n----\n\n\n----\n----\n\n# end")
	f.Fuzz(func(t *testing.T, text string) {
		if len(text) > 3000 || strings.Count(text, "\n") > 300 {
			return // large inputs only slow the fuzzer down
		}
		for _, p := range protocols {
			script, err := trace.Parse(text)
			if err != nil || script.Run(trace.New(p)) != nil {
				continue
			}
			again, err := trace.Parse(script.String())
			require.NoError(t, err)
			require.Equal(t, script.String(), again.String())
			require.NoError(t, again.Run(trace.New(p)))
			require.Equal(t, script.String(), again.String())
		}
	})
}

func TestCommandUsageMatchesManual(t *testing.T) {
	page, err := os.ReadFile("../docs/teaching/traces.md")
	require.NoError(t, err)
	require.Contains(t, strings.ReplaceAll(string(page), "\r", ""), trace.Raft.Usage())
}

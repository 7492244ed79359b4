package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/tools/experiment"
	"quorumlab/lab"
	"quorumlab/sim"
	"quorumlab/trace"
)

// setting is a number or duration that a user can set. The settings are discovered from the
// code, so new ones are tested automatically.
type setting struct {
	name     string // identifies the setting uniquely
	word     string // text that the error for an out-of-range value must contain
	extremes extremes
	command  func(value string) []string
}

// extremes holds a type's maximum value, and other values that have caused problems.
type extremes struct {
	highest string
	others  []string
}

var (
	wholeNumbers  = extremes{"9223372036854775807", []string{"-1", "1"}}
	fractions     = extremes{"1e308", []string{"-1", "1e-300"}}
	times         = extremes{"2562047h", []string{"-1ns", "1ns"}}
	frequencies   = extremes{"2562047h/2562047h", []string{"1ns/1ns", "100ms/1ns", "100ms/87600h"}}
	distributions = extremes{"2562047h", []string{"1ns", "pareto(1ns,1e-300)", "lognormal(1s,1e308)"}}
)

// wholeRange matches the settings that are limited only by their type. A high value costs
// nothing for these settings, because it means "never" or "unlimited".
var wholeRange = regexp.MustCompile(`^(--set \S+ (deliveryLimit|maxLength|retainCount|hashEvery)|` +
	`fault \S+ (end|bytesPerSecond|factor|spared|nth|call|site|among|limit)|replay (seed|clients\.calls\.at))$`)

// TestLimits checks that every setting, except those in wholeRange, rejects the maximum value
// of its type. Each remaining extreme value must either be rejected with an error that names the
// setting, or produce a verdict, which may be unknown. No value may cause a panic or unbounded
// growth.
func TestLimits(t *testing.T) {
	testflags.OnlySlow(t)
	all := slices.Concat(flagSettings(t), swarmSettings(t), faultSettings(t), replaySettings(t), traceSettings(), caseSettings())
	require.Greater(t, len(all), 300)
	verdicts := map[int]string{exitOK: "ok", exitViolation: "violation", exitUnknown: "unknown"}
	for _, s := range all {
		values := s.extremes.others
		if wholeRange.MatchString(s.name) {
			values = append(slices.Clone(values), s.extremes.highest)
		} else {
			code, _, complaint := call(s.command(s.extremes.highest)...)
			assert.Equal(t, exitUsage, code, "%s has no limit", s.name)
			assert.Contains(t, complaint, s.word, s.name)
		}
		for _, value := range values {
			t.Run(s.name+"="+value, func(t *testing.T) {
				code, out, complaint := call(s.command(value)...)
				assert.NotRegexp(t, `panic|Messages Without End|Memory Is Bounded`, out+complaint)
				if code == exitUsage {
					assert.Contains(t, complaint, s.word)
					return
				}
				require.Contains(t, verdicts, code)
				assert.Regexp(t, `seed \d+: `+verdicts[code], out, "the verdict must match exit code %d", code)
			})
		}
	}
}

// Values that are valid individually must be rejected if together they make a run too large.
func TestLimitsOnCombinedSettings(t *testing.T) {
	testflags.OnlySlow(t)
	many := filepath.Join(t.TempDir(), "many.json")
	const fault = `{"kind":"pause","start":"1s","end":"2s","target":"S1"}`
	require.NoError(t, os.WriteFile(many, []byte(`{"version":1,"faults":[`+strings.Repeat(fault+",", 10_000)+fault+`]}`), 0o644))
	for arguments, want := range map[string]string{
		"run swarm --set transfers=1ns":                    "transfers: an interval of 1ns is too short",
		"run swarm --set transfers=1ms --set recovery=1h":  "transfers: an interval of 1ms is too short",
		"run swarm --set openRate=10000 --set recovery=1h": "limit of 2000000 operations",
		"run swarm --set echo=2ms/5s":                      "more than 100 faults are active at the same time",
		"run steady --schedule " + many:                    "more than 10000 faults are active at the same time",

		"run steady/raft/1?faults=restart,start=1s,target=all,probability=1,after=0s,length=1ns,rest=0s": "more than 5000 crashes",
		"run steady/raft/1?faults=flapping,start=1s,end=10m,side=S1,period=1us":                          "period: 1µs is too short",
		"run steady/raft/1?faults=clock-strobe,start=1s,end=10m,target=S1,by=1s,every=1us":               "every: 1µs is too short",
		"run steady/raft/1?faults=crash,start=100h,end=100h1s,target=S1":                                 "the run would last",
		"when steady/raft/1?faults=heal,at=100h,target=all":                                              "the run would last",
		"play steady/raft/1?faults=heal,at=100h,target=all --port -1":                                    "the run would last",
	} {
		code, _, complaint := call(strings.Fields(arguments)...)
		assert.Equal(t, exitUsage, code, arguments)
		assert.Contains(t, complaint, want, arguments)
	}
}

// If a run's size cannot be predicted from its settings, a run that grows too large ends with
// a usage error rather than a violation.
func TestOversizedRunIsUsageError(t *testing.T) {
	testflags.OnlySlow(t)
	code, _, complaint := call(strings.Fields("run swarm --set theme=late --set latency=0s --set sync=0s --set cpu=0s --set think=0s --set bandwidth=0 --set loss=0 --set corruption=0")...)
	assert.Equal(t, exitUsage, code)
	assert.Contains(t, complaint, "the run is too large")
}

func flagSettings(t *testing.T) (all []setting) {
	var visit func(c *cobra.Command)
	visit = func(c *cobra.Command) {
		arguments := strings.Fields(c.CommandPath())[len(strings.Fields(programName)):]
		if c.ValidateArgs(nil) != nil {
			arguments = append(arguments, "x")
		}
		c.Flags().VisitAll(func(f *pflag.Flag) {
			highest, known := map[string]string{
				"int": "2000000000", "int64": "2000000000", "uint64": "2000000000", "float64": "+Inf", "duration": times.highest,
				"size": "9999999TiB", "number": "18446744073709551616",
				"bool": "", "string": "", "stringArray": "", "stringSlice": "", "stringToString": "",
			}[f.Value.Type()]
			assert.True(t, known, "%s --%s: add a maximum value for flags of type %s", c.Name(), f.Name, f.Value.Type())
			if highest != "" {
				all = append(all, setting{c.Name() + " --" + f.Name, "--" + f.Name + ": ", extremes{highest: highest}, func(value string) []string {
					return append(slices.Clone(arguments), "--"+f.Name, value)
				}})
			}
		})
		for _, sub := range c.Commands() {
			visit(sub)
		}
	}
	visit(newRoot(nil, nil))
	return all
}

// eachNumber calls do for each JSON field of a struct that holds a number, duration,
// distribution or frequency.
func eachNumber(t *testing.T, of any, do func(name string, e extremes)) {
	for _, f := range reflect.VisibleFields(reflect.TypeOf(of)) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch zero := reflect.Zero(f.Type); {
		case name == "" || name == "-" || f.Type.Kind() == reflect.Bool || f.Type.Kind() == reflect.String:
		case f.Type == reflect.TypeFor[sim.Duration]():
			do(name, times)
		case f.Type == reflect.TypeFor[sim.Distribution]():
			do(name, distributions)
		case f.Type == reflect.TypeFor[lab.Often]():
			do(name, frequencies)
		case zero.CanFloat():
			do(name, fractions)
		case zero.CanInt() || zero.CanUint():
			do(name, wholeNumbers)
		default:
			t.Errorf("%T.%s: add extreme values for type %v", of, f.Name, f.Type)
		}
	}
}

func swarmSettings(t *testing.T) (all []setting) {
	for scenario, config := range map[string]any{"swarm": lab.Swarm{}, "queue-swarm": lab.QueueSwarm{}} {
		eachNumber(t, config, func(name string, e extremes) {
			if _, shared := reflect.TypeFor[lab.Swarm]().FieldByNameFunc(func(field string) bool { return strings.EqualFold(field, name) }); shared && scenario != "swarm" {
				e.others = nil
			}
			all = append(all, setting{"--set " + scenario + " " + name, name + ": ", e, func(value string) []string {
				return []string{"run", scenario, "--set", "duration=500ms", "--set", "recovery=1s", "--set", name + "=" + value}
			}})
		})
	}
	return all
}

// faultSettings returns a setting for each numeric field of the example faults in
// docs/reference/faults.md, which cover every kind. It passes the faults in links, because
// schedule files have the same fields and validation.
func faultSettings(t *testing.T) (all []setting) {
	page, err := os.ReadFile("../../docs/reference/faults.md")
	require.NoError(t, err)
	faults, err := sim.ReadSchedule(strings.NewReader(regexp.MustCompile("(?s)One of each kind\\s+```json\n(.*?)```").FindStringSubmatch(string(page))[1]))
	require.NoError(t, err)
	for _, f := range faults {
		eachNumber(t, f, func(name string, e extremes) {
			if name == "start" || name == "end" && f.Kind() != "crash" && f.Kind() != "flapping" {
				e.others = nil // all faults share the start and end fields, so test only the maximum value here
			}
			rest := regexp.MustCompile(`,`+name+`=[^,(]*(\([^)]*\))?`).ReplaceAllString(sim.FaultText(f), "")
			if name == "start" {
				rest = regexp.MustCompile(`,end=[^,]*`).ReplaceAllString(rest, "")
			}
			all = append(all, setting{"fault " + f.Kind() + " " + name, name + ": ", e, func(value string) []string {
				scenario := cmp.Or(map[string]string{"action": "queue-playground"}[f.Kind()], "playground")
				return []string{"run", scenario + "/raft/1?faults=" + rest + "," + name + "=" + value}
			}})
		})
	}
	return all
}

// replaySettings returns a setting for each number in a replay file. A replay's configuration
// and faults are validated in the same way as the other settings.
func replaySettings(t *testing.T) (all []setting) {
	s, err := lab.ByName("playground")
	require.NoError(t, err)
	replay := lab.Run(s, lab.Raft, 1).Freeze()
	replay.Clients = []lab.Load{{Sessions: 1, Think: 1e8, Rate: 1}, {Calls: []lab.Call{{At: 1e9, Number: 1}}}}
	text, err := json.Marshal(replay)
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "replay.json")
	for _, at := range regexp.MustCompile(`"(\w+)":(\d+|"[\d.]+m?s")`).FindAllSubmatchIndex(text, -1) {
		name, e, form := string(text[at[2]:at[3]]), wholeNumbers, "%s%s%s"
		if text[at[4]] == '"' {
			e, form = times, "%s%q%s"
		}
		word := map[string]string{"at": "clients.calls.", "number": "clients.calls."}[name] + name
		all = append(all, setting{"replay " + word, name, e, func(value string) []string {
			require.NoError(t, os.WriteFile(path, fmt.Appendf(nil, form, text[:at[4]], value, text[at[5]:]), 0o644))
			return []string{"replay", path}
		}})
	}
	return all
}

// eachDigits calls do for each number in text, passing its position and a function that
// returns text with that number replaced.
func eachDigits(text string, do func(position int, replaced func(value string) string)) {
	for _, at := range regexp.MustCompile(`[\d.]+`).FindAllStringIndex(text, -1) {
		do(at[0], func(value string) string { return text[:at[0]] + value + text[at[1]:] })
	}
}

// traceSettings returns a setting for each number in the usage text of step mode.
func traceSettings() (all []setting) {
	for _, p := range []trace.Protocol{trace.Raft, trace.Paxos, trace.Synod} {
		for line := range strings.Lines(strings.ReplaceAll(p.Usage(), "NUMBER", "1")) {
			command := regexp.MustCompile(`^\S+( \[?\S+=\S+)*`).FindString(line)
			command = strings.NewReplacer("[", "", "]", "", " ", "+").Replace(command)
			eachDigits(command, func(position int, replaced func(string) string) {
				all = append(all, setting{fmt.Sprintf("trace %s %s:%d", p.Name, command, position), "line 2: ", extremes{highest: "99999999999999999999"}, func(value string) []string {
					return []string{"play", "--port", "-1", "step/" + p.Name + "/1/cluster;" + replaced(value)} // the invalid port prevents the server from starting
				}})
			})
		}
	}
	return all
}

// caseSettings returns a setting for each number in the experiments' case names.
func caseSettings() (all []setting) {
	for _, e := range experiment.All() {
		for _, name := range e.Cases {
			eachDigits(name, func(position int, replaced func(string) string) {
				all = append(all, setting{fmt.Sprintf("experiment %s %s:%d", e.Name, name, position), "has no case", extremes{highest: "2000000000"}, func(value string) []string {
					if _, err := e.Case(replaced(value)); err == nil {
						return []string{"experiment", "--list"} // the case was accepted, but must not actually run
					}
					return []string{"experiment", e.Name, "--case", replaced(value)}
				}})
			})
		}
	}
	return all
}

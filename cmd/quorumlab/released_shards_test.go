package main

import (
	"cmp"
	"encoding/json"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab"
	"quorumlab/internal/study"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
)

// releasedShards returns the two result files of a job that a release ran in two shards.
func releasedShards(dir, job string) string {
	return dir + "/" + job + "-1.jsonl " + dir + "/" + job + "-2.jsonl"
}

// Given one shard written by an earlier release, merge reports the missing shard, and no
// command may append new runs to the old file.
func TestReleasedPartialResultsCannotBeResumed(t *testing.T) {
	for job, command := range map[string]string{
		"sweep": "run swarm --protocol backup --seed 15 --seeds 4",
		"study": "compare steady --vary servers=3,5 --set duration=1s --measure p50,p99,throughput --seeds 3",
		"test":  "test --run TwoLocks|LockOrder --seed 1 --seeds 30",
	} {
		for _, number := range []string{"0.4", "0.5"} {
			path := copyOfReleased(t, number+"/"+job+"-1.jsonl")
			code, out, complaint := call("merge", path)
			assert.Contains(t, []int{exitViolation, exitUnknown}, code, complaint)
			assert.Contains(t, strings.ReplaceAll(out, "'", ""), command+" --shard 2/2")
			requireRejected(t, command+" --shard 1/2", path)
		}
	}
}

func TestReleasedSweepAndTestShardsMerge(t *testing.T) {
	for job, dirs := range map[string][]string{"sweep": {release04, release05, release06, release015}, "test": {release04, release05, release015}} {
		for _, dir := range dirs {
			var got any
			require.NoError(t, json.Unmarshal([]byte(mustCall(t, exitViolation, "merge --json "+releasedShards(dir, job))), &got))
			want := jsonLines(t, dir+"/"+job+"-merged.json")[0]
			correctRates(want)
			renameGaps(want)
			requireFields(t, want, got, dir+"/"+job)
		}
	}
}

// TestReleasedSweepKeepsResults compares merged sweeps with the results of releases 0.7 and 0.8, except for
// their wording. The sweep of release 0.8 has no verdict, because one fault masks another.
func TestReleasedSweepKeepsResults(t *testing.T) {
	for dir, code := range map[string]int{release07: exitViolation, release08: exitUnknown} {
		var got any
		require.NoError(t, json.Unmarshal([]byte(mustCall(t, code, "merge --json "+releasedShards(dir, "sweep"))), &got))
		want := jsonLines(t, dir+"/sweep-merged.json")[0]
		deleteFields(want, "violation")
		correctRates(want)
		renameGaps(want)
		requireFields(t, want, got, dir+"/sweep")
	}
}

// correctRates replaces the approximate confidence intervals of releases up to 0.8 with the exact
// intervals for the same counts.
func correctRates(value any) {
	switch value := value.(type) {
	case map[string]any:
		if times, ok := value["times"].(float64); ok && value["high"] != nil {
			exact := lab.RateOf(int(times), int(value["runs"].(float64)))
			value["low"], value["high"] = exact.Low, exact.High
		}
		for _, field := range value {
			correctRates(field)
		}
	case []any:
		for _, element := range value {
			correctRates(element)
		}
	}
}

// renameGaps removes the longestGapMs fields from a JSON value. Releases before 0.5 recorded no
// other response gap, so their values must reappear as gapMs.
func renameGaps(value any) {
	switch value := value.(type) {
	case map[string]any:
		if gap, ok := value["longestGapMs"]; ok && value["gapMs"] == nil {
			value["gapMs"] = gap
		}
		delete(value, "longestGapMs")
		for _, field := range value {
			renameGaps(field)
		}
	case []any:
		for _, element := range value {
			renameGaps(element)
		}
	}
}

// This test merges studies from releases 0.7 to 0.9, including both kinds of --group-by.
func TestReleasedStudiesKeepNumbers(t *testing.T) {
	testflags.OnlySlow(t)
	for job, tables := range map[string][]string{
		"0.7/operations":   {"points"},
		"0.7/regions":      {"points", "distributions"},
		"0.7/views":        {"points", "distributions", "timelines"},
		"0.8/backlog":      {"points", "timelines"},
		"0.8/dead-letters": {"points"},
		"0.8/span":         {"points"},
		"0.8/timeline":     {"points", "timelines"},
		"0.9/timing":       {"points"},
	} {
		t.Run(job, func(t *testing.T) {
			out := mustCall(t, exitOK, "merge --json --out "+t.TempDir()+" "+releasedShards(released, job))
			var got struct{ Study map[string]any }
			require.NoError(t, json.Unmarshal([]byte(out), &got))
			for _, table := range tables {
				want := jsonLines(t, released+"/"+job+"-"+table+".jsonl")
				deleteFields(want, "name") // the label of a latency component

				if job == "0.8/dead-letters" { // release 0.8 wrongly called an unstable median a lower bound
					want[0].(map[string]any)["atLeast"] = false
				}
				dropOpenBounds(want, got.Study[table])
				requireFields(t, want, got.Study[table], table)
			}
		})
	}
}

// deleteFields removes the string fields with the given name from a JSON value, at any depth.
func deleteFields(value any, name string) {
	switch value := value.(type) {
	case map[string]any:
		if _, isString := value[name].(string); isString {
			delete(value, name)
		}
		for _, field := range value {
			deleteFields(field, name)
		}
	case []any:
		for _, element := range value {
			deleteFields(element, name)
		}
	}
}

// A saved study keeps the values that its release measured.
func TestReleasedStudyShardsMerge(t *testing.T) {
	testflags.OnlySlow(t)
	checkReleasedStudy(t, release04, "study")
	checkReleasedStudy(t, release05, "study")
	checkReleasedStudy(t, release05, "views") // with --why, --distribution and --timeline
	checkReleasedStudy(t, release06, "study")
	checkReleasedStudy(t, release015, "study")
	checkReleasedStudy(t, release015, "retired")      // fixes one setting that no longer exists, and varies another
	checkReleasedStudy(t, release016, "traffic")      // varies snapshot-keep, and has the divisors of the traffic metrics
	checkReleasedStudy(t, release016, "outage")       // has an availability and a timeline
	checkReleasedStudy(t, release017, "availability") // has runs without a leader, and runs with too few requests
	checkReleasedStudy(t, release018, "catch-up")     // has event times, and runs that state why they have no value
}

// Release 0.17 counted each message without a Size method as 64 bytes. Such a study is now rejected, but
// its saved shards must still merge.
func TestReleasedBytesOfUnsizedMessagesAreWithheld(t *testing.T) {
	out := mustCall(t, exitOK, "merge --out "+t.TempDir()+" "+releasedShards(release017, "unsized"))
	assert.Regexp(t, `bytes per command\s+Synod\s+unknown message sizes`, out)
	assert.Regexp(t, `messages per command\s+Synod\s+0\.55 `, out)
}

// Release 0.16 found no clear dip in these runs, although it saved their waits for a new leader.
func TestReleasedRecoveryTimesAreRecalculated(t *testing.T) {
	testflags.OnlySlow(t)
	var got struct {
		Study struct {
			Timelines []struct{ BackAfter float64 }
		}
	}
	out := mustCall(t, exitOK, "merge --json --out "+t.TempDir()+" "+releasedShards(release016, "outage"))
	require.NoError(t, json.Unmarshal([]byte(out), &got))
	require.Len(t, got.Study.Timelines, 2)
	for _, timeline := range got.Study.Timelines {
		assert.InDelta(t, 200, timeline.BackAfter, 100, "a failover takes about one election timeout")
	}
}

// Release 0.16 defined availability differently, so a mean over both kinds of shard would be meaningless.
func TestReleasedAvailabilityIsNotMixedWithNewShards(t *testing.T) {
	const command = "compare steady --set rate=20 --set duration=6s --set faults=crash,start=2s,target=leader " +
		"--measure availability --measure gap --measure throughput --timeline --seeds 4"
	old, current := copyOfReleased(t, "0.16/outage-1.jsonl"), filepath.Join(t.TempDir(), "outage-2.jsonl")
	requireRejected(t, command+" --shard 1/2", old)
	mustCall(t, exitOK, command+" --shard 2/2 --results "+current)
	code, _, complaint := call("merge", "--out", t.TempDir(), old, current)
	assert.Equal(t, exitUsage, code)
	assert.Contains(t, complaint, "build")
}

// The file contains 2 of 200 seeds, and only its defaultSeeds field records that total.
func TestReleasedStudyKeepsDefaultSeeds(t *testing.T) {
	out := mustCall(t, exitUnknown, "merge "+release016+"/default-seeds-1.jsonl")
	assert.Contains(t, out, "Shard 2/100 is missing 2 of its runs")
	assert.Contains(t, out, "79 more shards are missing") // follows the first 20
}

// Tests of consumer handlers wrote these files with -results.
func TestReleasedHandlerResults(t *testing.T) {
	for dir, want := range map[string]string{
		release016: "automatic faults were off",                      // the test had an empty Schedule
		release018: "1 had all the automatic faults, 1 had a sample", // a handler was idle in the remaining run
	} {
		path := dir + "/handler-results.jsonl"
		var got any
		callJSON(t, exitOK, &got, "merge", path)
		requireFields(t, jsonLines(t, dir+"/handler-merged.json")[0], got, path)
		assert.Contains(t, mustCall(t, exitOK, "merge "+path), want)
	}
}

// Only the build that wrote the other shards can run a missing shard, so its command must keep the
// settings that no longer exist.
func TestReleasedStudyWithRetiredSettingsNamesMissingShard(t *testing.T) {
	out := mustCall(t, exitUnknown, "merge "+release015+"/retired-1.jsonl")
	assert.Regexp(t, `promiseLast=false,true'? --set probeFirst=true .*--shard 2/2`, out)
}

func checkReleasedStudy(t *testing.T, dir, job string) {
	code, out, note := call(strings.Fields("merge --json --out " + t.TempDir() + " " + releasedShards(dir, job))...)
	require.Equal(t, exitOK, code, note)
	isSameBuild := strings.Contains(textOf(t, dir+"/"+job+"-1.jsonl"), quorumlab.ID()) // until the source next changes
	assert.Equal(t, !isSameBuild, strings.Contains(note, "different build"), note)
	var got struct{ Study struct{ Points any } }
	require.NoError(t, json.Unmarshal([]byte(out), &got))
	want := jsonLines(t, dir+"/"+job+"-points.jsonl")
	dropOpenBounds(want, got.Study.Points)
	requireFields(t, want, got.Study.Points, dir+"/"+job)
}

// dropOpenBounds removes the fields of released percentiles that later releases compute differently from
// the same stored samples. Release 0.17 and earlier omitted a percentile with fewer than five samples
// beyond it, and otherwise reported the slowest sample if there was no upper confidence bound.
func dropOpenBounds(released, current any) {
	all, _ := released.([]any)
	now, _ := current.([]any)
	for i := range min(len(all), len(now)) {
		before, after := all[i].(map[string]any), now[i].(map[string]any)
		dropOpenBounds(before["percentiles"], after["percentiles"])
		measure, _ := before["measure"].(string)
		isPercentile := strings.HasPrefix(measure, "p") || before["percent"] != nil
		var corrected []string
		switch {
		case isPercentile && before["value"] == nil && after["value"] != nil:
			corrected = []string{"value", "low", "high", "atLeast", "seeds", "verdict", "missing", "parts"}
		case after["noUpperBound"] == true && before["low"] == nil: // a distribution omitted both limits
			corrected = []string{"low"}
		case after["noUpperBound"] == true:
			corrected = []string{"high", "verdict"}
		}
		for _, field := range corrected {
			delete(before, field)
		}
	}
}

// A link to a study must keep its configuration, although the resulting numbers may be
// corrected in later releases.
func TestReleasedLinksToStudies(t *testing.T) {
	for _, line := range slices.Concat(linesOf(t, release04+"/study-links.jsonl"), linesOf(t, release015+"/study-links.jsonl")) {
		var want struct {
			Link    string
			Command string
			Runs    int
		}
		require.NoError(t, json.Unmarshal([]byte(line), &want))
		request := requestOfLink(t, want.Link)
		assert.Equal(t, want.Command, request.Command())
		s, err := request.Study()
		require.NoError(t, err, want.Link)
		plan, err := study.New(s)
		require.NoError(t, err, want.Link)
		savedSeeds := cmp.Or(request.Seeds, 20) // a link without seeds now takes the current default
		assert.Equal(t, want.Runs, plan.RunsPerSeed()*savedSeeds, want.Link)
		assert.Equal(t, cmp.Or(request.Seeds, plan.Seeds()), plan.Seeds(), want.Link)
	}
}

// requestOfLink returns the request that the study page sends to the engine for a link; see
// readAddress in play/page/study.js.
func requestOfLink(t *testing.T, link string) (request study.Request) {
	query, err := url.ParseQuery(strings.TrimPrefix(link, "study.html#"))
	require.NoError(t, err)
	fields := make(map[string]any)
	for name, values := range query {
		switch name {
		case "scenario":
			fields[name] = values[0]
		case "vary", "set":
			fields[name] = values
		case "measure", "protocol":
			fields[name] = strings.Split(values[0], ",")
		default:
			fields[name] = json.Number(values[0])
		}
	}
	text, err := json.Marshal(fields)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &request))
	return request
}

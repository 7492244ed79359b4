package story_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	_ "quorumlab/internal/testing/testgc"
	"quorumlab/internal/tools/experiment"
	"quorumlab/internal/tools/story"
	"quorumlab/scenarios/planted"
)

// For multiple seeds, each act of each story must demonstrate the behaviour that it describes. Each act
// must also be reproducible.
func TestStories(t *testing.T) {
	testflags.OnlySlow(t)
	seeds := []uint64{1, 2, 3}
	for _, s := range story.All() {
		for _, a := range s.Acts {
			for i, seed := range seeds {
				o, err := a.Play(seed)
				require.NoError(t, err, "%s, %s", s.Name, a.Name)
				assert.True(t, o.Shown, "%s, %s, seed %d: %v", s.Name, a.Name, seed, o.Facts)
				assert.NotEmpty(t, o.Facts)
				if s.Name == "stale-lease" && a.Wrong { // C4 is the client that stays with the old leader
					assert.Regexp(t, `client \d+ \(C4\): read`, o.Account, "the report must use the same client names as the figures")
				}
				if !(s.Name == "stale-lease" && !a.Wrong) { // skip the correct variant of stale-lease, in which clients observe no failure
					assert.Greater(t, strings.Count(o.Account, "\n"), 3, "%s, %s: --account shows nothing", s.Name, a.Name)
				}
				if s.Name == "fsync-failure" {
					assert.Regexp(t, `(?s)exit.*crash`, o.Account, "the server must exit before all servers crash")
				}
				for _, f := range o.Facts {
					if strings.HasPrefix(f.Name, "increase of the highest") {
						assert.Regexp(t, `^\d\d?$`, f.Value, "%s, %s: want a round number, not an encoded ballot", s.Name, a.Name)
					}
				}
				var scenes strings.Builder
				for _, scene := range o.Scenes {
					scenes.WriteString(scene.What + "\n")
				}
				assert.NotRegexp(t, `raft: |of term 1 for term 1\n|ballot 2\.\d by 1\.`, scenes.String(), "%s, %s", s.Name, a.Name)
				if a.Name == "Paxos without KeepLeader" {
					told := strconv.Itoa(strings.Count(scenes.String(), "became leader"))
					assert.True(t, told == o.Facts[0].Value || strings.Contains(scenes.String(), "events omitted"), "the timeline shows %s of %v", told, o.Facts[0])
				}
				for j := 1; j < len(o.Scenes); j++ {
					assert.LessOrEqual(t, o.Scenes[j-1].At, o.Scenes[j].At, "%s, %s", s.Name, a.Name)
				}
				if i > 0 {
					continue
				}
				again, err := a.Play(seed)
				require.NoError(t, err)
				assert.Equal(t, o, again, "%s, %s", s.Name, a.Name)
			}
		}
	}
}

// Each story has all its explanatory sections, and every file, experiment and planted bug that it
// mentions exists.
func TestStoryTexts(t *testing.T) {
	names := make(map[string]bool)
	planted, err := planted.All()
	require.NoError(t, err)
	bugs := make(map[string]bool)
	for _, b := range planted {
		bugs[b.Name] = true
	}
	named := regexp.MustCompile(`experiment ([a-z0-9-]+)`)
	for _, s := range story.All() {
		assert.NotEmpty(t, s.Title, s.Name)
		for _, text := range []string{s.Watch, s.Happens, s.Why, s.Question} {
			assert.Greater(t, len(text), 30, "%s: %q", s.Name, text)
		}
		assert.Contains(t, s.Question, "?", s.Name)
		assert.GreaterOrEqual(t, len(s.Read), 2, s.Name)
		for _, bug := range s.Bugs {
			assert.True(t, bugs[bug], "%s: there is no planted bug %s", s.Name, bug)
		}
		for _, match := range named.FindAllStringSubmatch(strings.Join(append(s.Read, s.Question, s.Happens), " "), -1) {
			_, err := experiment.ByName(match[1])
			assert.NoError(t, err, s.Name)
		}
		assert.False(t, names[s.Name], s.Name)
		names[s.Name] = true
		assert.NotEmpty(t, s.Read, s.Name)
		right, wrong := 0, len(s.Bugs)
		for _, a := range s.Acts {
			assert.NotEmpty(t, a.Promise, a.Name)
			if a.Wrong {
				wrong++
			} else {
				right++
			}
		}
		assert.Positive(t, right, "%s must demonstrate the correct rule", s.Name)
		assert.Positive(t, wrong, "%s must demonstrate the incorrect rule, or name a planted bug that does", s.Name)
		for _, text := range s.Read {
			for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return strings.ContainsRune(" ;:,", r) }) {
				if first, _, found := strings.Cut(word, "/"); found && (first == "raft" || first == "paxos" || first == "sim") {
					_, err := os.Stat(filepath.Join("../../..", word))
					assert.NoError(t, err, s.Name)
				}
			}
		}
	}
}

func TestStoryByName(t *testing.T) {
	s, err := story.ByName("figure-8")
	require.NoError(t, err)
	assert.Equal(t, []string{"go run quorumlab/cmd/quorumlab bugs commit-previous-term --out out"}, s.Commands())
	_, err = story.ByName("hamlet")
	assert.ErrorContains(t, err, `story: "hamlet" is unknown; want one of figure-8, `)
}

func TestStoryOutput(t *testing.T) {
	s, err := story.ByName("membership-2015")
	require.NoError(t, err)
	told, err := story.Tell(s, 1)
	require.NoError(t, err)
	assert.True(t, told.Shown())
	var b strings.Builder
	require.NoError(t, told.WriteText(&b, false))
	for _, want := range []string{
		"S2 responds: refused, because no entry of the leader's term is committed yet", "observed: S2 rejects the change",
		"quorumlab bugs one-server-change --out out", "Discussion question", "use --account",
	} {
		assert.Contains(t, b.String(), want)
	}
	for line := range strings.Lines(b.String()) {
		assert.LessOrEqual(t, len(line), 160, line)
	}
	b.Reset()
	require.NoError(t, told.WriteText(&b, true))
	assert.Contains(t, b.String(), "RequestVote")
	object, err := json.Marshal(told)
	require.NoError(t, err)
	assert.Contains(t, string(object), `"shown":true`)

	told.Outcomes[0].Shown = false
	assert.False(t, told.Shown())
	require.NoError(t, told.WriteText(&b, false))
	assert.Contains(t, b.String(), "NOT OBSERVED: ")
}

func TestFigure8FactsArePrintedAsSentences(t *testing.T) {
	s, err := story.ByName("figure-8")
	require.NoError(t, err)
	told, err := story.Tell(s, 1)
	require.NoError(t, err)
	var b strings.Builder
	require.NoError(t, told.WriteText(&b, false))
	assert.Regexp(t, `(?s)S1's commit index after step \(c\): 0\n  S5 wins the next election\n.*S5 does not win`, b.String())
	assert.NotRegexp(t, `S5 leads: |\(c\): [a-z]|later: `, b.String())

	object, err := json.Marshal(told)
	require.NoError(t, err)
	for _, fact := range []string{`{"name":"S5 leads","value":"1"}`, `{"name":"(c): commit index of S1","value":"0"}`} {
		assert.Contains(t, string(object), fact, "scripts depend on the JSON output")
	}
}

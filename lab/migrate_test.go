package lab

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// savedReplay reads a replay file with the given version and scenario, which begins with the fields in extra.
func savedReplay(version int, scenario, extra string) (Replay, error) {
	const format = `{%s"version":%d,"scenario":%q,"protocol":"raft","seed":1,"servers":3,"clients":[{}],"duration":"1s",` +
		`"schedule":{"version":1,"faults":[]}}`
	return ReadReplay(strings.NewReader(fmt.Sprintf(format, extra, version, scenario)))
}

func TestRetiredReplayFieldsAreIgnored(t *testing.T) {
	want, err := savedReplay(2, "steady", `"only":"\"abandons\":true,",`)
	require.NoError(t, err)
	require.Equal(t, `"abandons":true,`, want.Only, "a string must not be mistaken for a field")

	got, err := savedReplay(2, "steady", `"newSessions":true,"abandons" : false,"only":"\"abandons\":true,",`+"\n"+`"strictOnly":true,"tracksMembers":true,`)
	require.NoError(t, err)
	assert.Equal(t, want, got)

	_, err = savedReplay(2, "steady", "\"only\":\"\",\n\"abandons\":\ntrue,\n\"abandon\":true,")
	assert.ErrorContains(t, err, `line 4: unknown field "abandon"`)
}

func TestSettingsOfVersion1ReplayAreTranslated(t *testing.T) {
	const regions, burst = `"set":["regions=Cloud+Edge:4ms","leader=Cloud"],`, `"set":["burst=20","duration=1s"],`
	f, err := savedReplay(1, "steady", regions)
	require.NoError(t, err)
	assert.Equal(t, []string{"regions=CloudX+Edge:4ms", "leader=CloudX"}, f.set)
	assert.Equal(t, time.Second, f.Duration)
	_, err = savedReplay(2, "steady", regions)
	assert.ErrorContains(t, err, "did you mean cloud?")

	f, err = savedReplay(1, "queue-simple", burst)
	require.NoError(t, err)
	assert.Equal(t, burstStart+burstLength, f.Duration)
	_, err = mustFind("queue-simple").With(f.set...)
	assert.NoError(t, err)
}

func TestOnlyVersion1ReplayMayOmitNameOfSwarm(t *testing.T) {
	for version, want := range map[int]bool{1: true, 2: false} {
		f, err := savedReplay(version, defaultName, "")
		require.NoError(t, err)
		assert.True(t, f.isFor(defaultName))
		assert.Equal(t, want, f.isFor(swarmName), version)
		assert.False(t, f.isFor("steady"))
	}
}

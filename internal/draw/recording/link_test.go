package recording

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
)

func TestLinkRoundTrip(t *testing.T) {
	for _, text := range []string{
		"leader-crash/raft/7",
		"leader-crash/raft/7?v=8&at=vote&set=servers=3",
		"swarm/paxos/18446744073709551615?at=fault:2",
		"leader-crash/raft/7?at=1.25s&faults=crash,start=3s,target=S1;partition,start=2s,end=4s,side=S1+S2,other=clients,direction=outward",
		"leader-crash/raft/7?faults=slow-disk,start=1s,target=S1,perSync=uniform(1ms,5ms),factor=2",
	} {
		l, err := ParseLink(text)
		require.NoError(t, err, text)
		assert.Equal(t, text, l.String())
		l, err = ParseLink("http://127.0.0.1:8080/index.html?x#" + text)
		require.NoError(t, err, text)
		assert.Equal(t, text, l.String())
	}
}

// A distribution in a link is accepted both as the user typed it and as browsers and chat programs rewrite it.
func TestParseLinkWithCommas(t *testing.T) {
	const want = "leader-crash/raft/7?faults=slow-disk,start=1s,target=S1,perSync=lognormal(2ms,0.5),factor=2"
	for _, text := range []string{want, strings.Replace(want, "2ms,0.5", "2ms%2C0.5", 1), strings.Replace(want, "(2ms,0.5)", "%282ms%2C0.5%29", 1)} {
		l, err := ParseLink(text)
		require.NoError(t, err, text)
		assert.Equal(t, want, l.String())
	}
}

func TestLinkErrorsIdentifyField(t *testing.T) {
	for text, want := range map[string]string{
		"":                                                     "link: \"\" is not of the form scenario/protocol/seed, such as leader-crash/raft/7?v=8",
		"leader-crash/raft/x":                                  "seed: invalid value \"x\"; want a non-negative integer",
		"leader/raft/7":                                        "scenario: \"leader\" is unknown",
		"leader-crash/craft/7":                                 "protocol: \"craft\" is unknown",
		"leader-crash/mqtt/7":                                  "mqtt supports only scenario mqtt-swarm",
		"leader-crash/raft/7?x=1":                              "unknown parameter \"x\"; want at=POSITION, set=SETTINGS, faults=FAULTS or path=slowest",
		"leader-crash/raft/7?at=soon":                          "at: invalid position \"soon\"; want one of election",
		"leader-crash/raft/7?at=vote:0":                        "\"vote:\" must be followed by a positive integer",
		"leader-crash/raft/7?at=vote&at=crash":                 "at: specified more than once",
		"leader-crash/raft/7?faults=crush,start=1s":            "fault 1: kind: \"crush\" is unknown",
		"leader-crash/raft/7?faults=crash,start=1s":            "fault 1: crash: target: missing",
		"leader-crash/raft/7?faults=crash,start=1,target=S1":   "start: \"1\" is not a duration",
		"leader-crash/raft/7?faults=crash,start=1s,target=S1;": "fault 2: kind: \"\" is unknown",
	} {
		_, err := ParseLink(text)
		assert.ErrorContains(t, err, want, text)
	}
}

func FuzzParseLink(f *testing.F) {
	f.Add("leader-crash/raft/7?at=1.25s&faults=crash,start=3s,target=S1;clock-jump,at=2s,target=one,by=-1s")
	f.Add("http://localhost/#swarm/paxos/1?faults=disk-errors,start=1s,target=S1,read=0.5")
	f.Add("steady/raft/1?set=regions=Cloud+NONE:4ms;leader=Cloud&faults=crash,start=1s,target=NONE")
	f.Add("queue-simple/raft/1?set=burst=20;duration=1s")
	f.Add("swarm/paxos/1?v=4&set=promiseLast=true")
	f.Fuzz(func(t *testing.T, text string) {
		l, err := ParseLink(text)
		if err != nil {
			return
		}
		again, err := ParseLink(l.String())
		require.NoError(t, err)
		again.note = l.note // only the first parse translates settings
		assert.Equal(t, l, again)
	})
}

// The "faults" setting replaces the scenario's faults, whereas the link's faults parameter adds to them.
func TestLinkReplacesAndAddsFaults(t *testing.T) {
	const replaced, added = "crash,start=1s,end=2s,target=S1+S2;expiry,at=1.5s,target=S3,timer=election%20timer", "pause,start=2s,end=3s,target=S4"
	text := "leader-crash/raft/1?v=8&set=clients=1;faults=" + replaced + ";regions=A+B/C:4ms:A-B=2ms;leader=B;terms=equal&faults=" + added
	link, err := ParseLink("index.html#" + text)
	require.NoError(t, err)
	assert.Equal(t, text, link.String())
	s, p, err := link.Setting()
	require.NoError(t, err)
	r := lab.Run(s, p, link.Seed)
	assert.Equal(t, replaced+";"+added, lab.LinkFaults(r.Faults))
	assert.Equal(t, text, r.Link())
}

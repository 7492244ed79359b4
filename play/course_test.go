package play

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab"
	"quorumlab/internal/draw/recording"
	"quorumlab/internal/simulation/picture"
	"quorumlab/internal/testing/testflags"
	"quorumlab/sim"
	"quorumlab/trace"
)

var shownLink = regexp.MustCompile(`(?m)^go run \./cmd/quorumlab play '([^']+)'$`)

// linksOf returns the player links in text.
func linksOf(text string) (links []string) {
	for _, m := range shownLink.FindAllStringSubmatch(text, -1) {
		links = append(links, m[1])
	}
	return links
}

// lessons returns the text of each lesson, by file name.
func lessons(t *testing.T) map[string]string {
	names, err := fs.Glob(quorumlab.Docs, "docs/course/[0-9q]*.md")
	require.NoError(t, err)
	all := make(map[string]string)
	for _, name := range names {
		text, err := quorumlab.Docs.ReadFile(name)
		require.NoError(t, err)
		all[strings.TrimSuffix(path.Base(name), ".md")] = string(text)
	}
	return all
}

var stepKinds = map[picture.Kind]string{
	picture.Published: "published", picture.Stored: "stored", picture.Delivered: "delivered", picture.Processed: "processed",
	picture.Acknowledged: "acknowledged", picture.Lost: "lost", picture.Expired: "expired", picture.Dropped: "dropped",
}

// timeline returns the state at a link's position, followed by one line for each later event.
func timeline(t *testing.T, link string) []string { return textsOf(timedLines(t, link)) }

// timedLine is a line of a timeline. In step mode, its time is the step number.
type timedLine struct {
	at   time.Duration
	text string
}

func textsOf(lines []timedLine) (texts []string) {
	for _, l := range lines {
		texts = append(texts, l.text)
	}
	return texts
}

func timedLines(t *testing.T, link string) (lines []timedLine) {
	if strings.HasPrefix(link, "step/") {
		steps, err := (&Engine{}).stepsOf(link)
		require.NoError(t, err)
		for _, s := range steps.View.Servers {
			lines = append(lines, timedLine{time.Duration(steps.At), "now: " + s.Name + " " + s.Text})
		}
		if now := steps.Moments[steps.At-1]; strings.HasPrefix(now.Do, "find") {
			for text := range strings.Lines(now.Results) {
				lines = append(lines, timedLine{time.Duration(steps.At), "now: " + text})
			}
		}
		for i, m := range steps.Moments[steps.At:] {
			for text := range strings.SplitSeq(m.Results, "\n") {
				lines = append(lines, timedLine{time.Duration(steps.At + i + 1), text})
			}
			after, err := (&Engine{}).step(steps.Protocol, steps.Trace, steps.At+i+1, "")
			require.NoError(t, err)
			lines = append(lines, timedLine{time.Duration(after.At), pictureText(after.View)})
		}
		return lines
	}
	l, err := recording.ParseLink(link)
	require.NoError(t, err)
	r, err := l.Record()
	require.NoError(t, err)
	now, err := r.Find(l.At)
	require.NoError(t, err)
	var all []timedLine
	for i, turns := range r.Roles {
		if later := slices.IndexFunc(append(turns, recording.Turn{At: now.At + 1}), func(t recording.Turn) bool { return t.At > now.At }); later > 0 {
			all = append(all, timedLine{now.At, fmt.Sprintf("now: %s is %s, %s", r.Servers[i], turns[later-1].RoleName, turns[later-1].Term)})
		}
	}
	for _, e := range r.CloseUp.Events {
		if text := strings.Join(strings.Fields(e.String()), " "); e.Kind != sim.Sent || e.Machine >= recording.FirstClient || e.Peer >= recording.FirstClient {
			all = append(all, timedLine{e.At, text})
		}
	}
	for _, c := range r.CloseUp.Entries {
		if c.Event >= 0 {
			all = append(all, timedLine{r.CloseUp.Events[c.Event].At, fmt.Sprintf("%s has entry %d of term %s: %s", r.Servers[c.Server], c.Place, c.Entry.Term, c.Entry.Text)})
		}
	}
	for _, o := range r.Operations(0, r.Length) {
		all = append(all, timedLine{o.End, fmt.Sprintf("%s %s: %s %s after %v", r.Clients[o.Client], o.Text, o.Outcome, o.Reply, (o.End - o.Call).Round(time.Millisecond))})
	}
	for _, s := range r.Steps() {
		all = append(all, timedLine{s.At, fmt.Sprintf("%s %s to %s: %s", s.Message, stepKinds[s.Kind], s.To(), s.Text)})
	}
	all = append(all, timedLine{r.Length, "verdict: " + r.Verdict + " " + r.Failure})
	slices.SortStableFunc(all, func(a, b timedLine) int { return cmp.Compare(a.at, b.at) })
	for _, l := range all {
		if l.at >= now.At {
			lines = append(lines, l)
		}
	}
	return lines
}

// pictureText describes the step-mode view as text: the chosen values if there are any, and otherwise the logs.
// In a log, a bar follows the entries known to be committed, - is a hole, and # is an entry in the snapshot.
func pictureText(v trace.View) string {
	var parts []string
	for _, c := range v.Chosen {
		parts = append(parts, fmt.Sprintf("%s by %v known to %v", c.Value, c.AcceptedBy, c.KnownTo))
	}
	if v.Chosen == nil {
		for _, s := range v.Servers {
			parts = append(parts, logText(s))
		}
	}
	return "picture: " + cmp.Or(strings.Join(parts, "; "), "nothing")
}

func logText(s trace.Server) string {
	if !s.Up {
		return "down"
	}
	entries := slices.Repeat([]string{"#"}, int(s.First)-1)
	for _, e := range s.Entries {
		if e.Text == "[1 2 3]->[1 4 5]" {
			e.Text = "joint"
		}
		entries = append(entries, cmp.Or(e.Text, "-"))
	}
	return strings.Join(slices.Insert(entries, int(s.Committed), "|"), " ")
}

// showing returns a pattern that matches the given step-mode view. Append the result to a step's pattern to
// check the view at the end of that step.
func showing(text string) string { return `\s*picture: ` + regexp.QuoteMeta(text) + "$" }

// claim pairs a page's statement about a run with the timeline lines that support it. The lines are regular
// expressions that must match in order. A pattern that begins with ! must not match any line between the
// matches of the adjacent patterns. If it is the last pattern, it must not match any remaining line.
type claim struct {
	says  string
	lines []string
}

func says(text string, lines ...string) claim { return claim{text, lines} }

func (c claim) holds(timeline []string) error {
	var forbidden []string
	for _, want := range append(slices.Clone(c.lines), "") {
		if pattern, never := strings.CutPrefix(want, "!"); never {
			forbidden = append(forbidden, pattern)
			continue
		}
		found := len(timeline)
		if want != "" {
			if found = slices.IndexFunc(timeline, regexp.MustCompile(want).MatchString); found < 0 {
				return fmt.Errorf("nothing further matches %s", want)
			}
		}
		for _, pattern := range forbidden {
			if i := slices.IndexFunc(timeline[:found], regexp.MustCompile(pattern).MatchString); i >= 0 {
				return fmt.Errorf("this must not happen: %s", timeline[i])
			}
		}
		timeline, forbidden = timeline[min(found+1, len(timeline)):], nil
	}
	return nil
}

func checkClaims(t *testing.T, text, link string, claims []claim) {
	require.NotEmpty(t, claims, link)
	lines := timeline(t, link)
	for _, c := range claims {
		assert.True(t, strings.Contains(text, c.says), "the page no longer contains: %s", c.says)
		assert.NoError(t, c.holds(lines), "%s\n%s", c.says, link)
	}
}

func TestClaimCheckerRejectsFalseClaims(t *testing.T) {
	lines := []string{"a", "b", "c"}
	assert.NoError(t, says("", "a", "!x", "c", "!a").holds(lines))
	for _, wrong := range [][]string{{"b", "a"}, {"a", "!b", "c"}, {"a", "!c"}, {"a", "a"}} {
		assert.Error(t, says("", wrong...).holds(lines), wrong)
	}
}

// TestLessonAndLectureClaims checks the pages' claims about each run that they show.
func TestLessonAndLectureClaims(t *testing.T) {
	testflags.OnlySlow(t)
	pages := lessons(t)
	lectures, err := quorumlab.Docs.ReadFile("docs/teaching/teaching.md")
	require.NoError(t, err)
	pages["teaching"] = string(lectures)
	for name, text := range pages {
		t.Run(name, func(t *testing.T) {
			text, _, _ := strings.Cut(text, "\n## Challenge\n")
			links := linksOf(text)
			require.Len(t, claims[name], len(links), "each run needs its claims")
			for i, link := range links {
				checkClaims(t, text, link, claims[name][i])
			}
		})
	}
}

// TestLongRunClaims checks the claims about runs that the lessons show only as figures.
func TestLongRunClaims(t *testing.T) {
	testflags.OnlySlow(t)
	pages := lessons(t)
	for _, long := range longRuns {
		words := strings.Split(strings.Split(long.link, "?")[0], "/")
		assert.Contains(t, pages[long.lesson], fmt.Sprintf("run %s --protocol %s --seed %s", words[0], words[1], words[2]))
		checkClaims(t, pages[long.lesson], long.link, long.claims)
	}
}

// The Paxos lesson's numbers must match its figure, which the gallery's tests keep up to date.
func TestPaxosLessonMatchesFigure(t *testing.T) {
	figure, err := quorumlab.Docs.ReadFile("docs/gallery/election-breakdown.svg")
	require.NoError(t, err)
	labels := strings.Join(strings.Fields(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(string(figure), " ")), " ")
	lesson := lessons(t)["07-paxos"]
	assert.Contains(t, lesson, "(../gallery/election-breakdown.svg)")
	for said, drawn := range map[string]string{
		"the leader of a three-server cluster crashes":                             "crash of the leader.*3 servers",
		"the mean of 500 runs":                                                     "mean across runs.*500 seeds",
		"188 ms for Raft and 186 ms for Paxos. Most":                               `1 ms Raft Paxos .* detection: 1[78]\d 188 failure detection: 1[78]\d 186`,
		"20 ms, Raft takes 380 ms and Paxos 284 ms to elect a leader.":             "Split votes. With latency=20ms.* 380 ms for Raft and 284 ms for Paxos",
		"one candidate at a time. The difference between the protocols disappears": "With one candidate at a time, the protocols are equivalent",
		"a split vote occurs in only 131 of 500 runs":                              `split votes \(seen in 131 of 500 runs`,
	} {
		assert.True(t, strings.Contains(lesson, said), "the lesson no longer contains: %s", said)
		assert.Regexp(t, drawn, labels)
	}
	assert.Contains(t, lesson, "`leader-crash` scenario, which crashes the leader twice")
	crashes, err := recording.NewLink("leader-crash", "raft", 1).Record()
	require.NoError(t, err)
	assert.Len(t, crashes.Faults, 2)
	gallery, err := quorumlab.Docs.ReadFile("docs/gallery/README.md")
	require.NoError(t, err)
	share := regexp.MustCompile(`in \d+ of \d+ runs`).FindString(labels)
	assert.True(t, strings.Contains(string(gallery), "split vote occurs "+share), "the gallery must state: %s", share)
	inGuide, err := quorumlab.Docs.ReadFile("docs/outage.svg")
	require.NoError(t, err)
	assert.True(t, strings.Contains(string(inGuide), share), "the guide must quote the same study")
}

// TestAlternativeEndingClaims checks the lessons' claims about how an example could continue differently.
func TestAlternativeEndingClaims(t *testing.T) {
	pages := lessons(t)
	for _, e := range otherEndings {
		var engine Engine
		steps, err := engine.stepsOf(e.link)
		require.NoError(t, err)
		from := steps.At
		for command := range strings.SplitSeq(e.commands, "; ") {
			steps, err = engine.step(steps.Protocol, steps.Trace, steps.At, command)
			require.NoError(t, err)
		}
		var commands []string
		for _, c := range steps.Commands {
			commands = append(commands, c.Do)
		}
		link := fmt.Sprintf("step/%s/%d/%s", steps.Protocol, from, strings.Join(commands, ";"))
		checkClaims(t, pages[e.lesson], link, []claim{e.claim})
	}
}

func judge(t *testing.T, name, link string) verdict {
	link, err := url.PathUnescape(link)
	require.NoError(t, err)
	input, err := json.Marshal(map[string]string{"name": name, "link": link})
	require.NoError(t, err)
	answer, err := (&Engine{}).Call("challenge", input)
	require.NoError(t, err, link)
	var v verdict
	require.NoError(t, json.Unmarshal(answer, &v))
	return v
}

func assertUnsolvedWithReason(t *testing.T, name, link string) {
	v := judge(t, name, link)
	t.Log(v.Text)
	assert.False(t, v.Solved, link)
	assert.Regexp(t, "^"+notYet+` \w.*\.$`, v.Text, link)
}

var position = regexp.MustCompile(`at=[^&,]+&`)

// Each challenge accepts its solution once playback has reached the decisive event. The challenge must reject
// its initial state, the incorrect attempts in nearMisses, and the lesson's other runs.
func TestChallenges(t *testing.T) {
	testflags.OnlySlow(t)
	all := lessons(t)
	delete(all, "q5-real-code") // the student checks this challenge in a terminal
	assert.Len(t, challenges, len(all))
	delete(all, "q1-why-queues") // see TestBacklogLessonChallenge
	for file, text := range all {
		t.Run(file, func(t *testing.T) {
			_, name, _ := strings.Cut(file, "-")
			before, section, _ := strings.Cut(text, "\n## Challenge\n")
			links := linksOf(section)
			require.Len(t, links, 2, "a challenge needs a start link and a solution link")
			start, solution := links[0], links[1]
			assertUnsolvedWithReason(t, name, start)
			played := solution
			if strings.Contains(section, "Press *Play* to watch") { // the solution opens just before the decisive event
				assertOpensJustBefore(t, name, solution)
				played = position.ReplaceAllString(solution, "at=19s&")
			}
			assert.Equal(t, verdict{true, "Solved. " + challenges[name].solved}, judge(t, name, played))
			if early := position.ReplaceAllString(solution, "at=1ms&"); early != solution {
				assert.Contains(t, judge(t, name, early).Text, "keep playing")
			}
			for _, link := range linksOf(before) {
				if name == "a-queue" && strings.Contains(link, "pause,") {
					continue // this example's pause would solve the challenge, but the student has no button to inject one
				}
				assert.False(t, judge(t, name, position.ReplaceAllString(link, "at=19s&")).Solved, link)
			}
			for _, link := range nearMisses[name] {
				assertUnsolvedWithReason(t, name, link)
			}
		})
	}
}

func assertOpensJustBefore(t *testing.T, challenge, solution string) {
	t.Helper()
	l, err := recording.ParseLink(solution)
	require.NoError(t, err)
	r, err := l.Record()
	require.NoError(t, err)
	opening, err := r.Find(l.At)
	require.NoError(t, err)
	decisive, _ := challenges[challenge].reached(r)
	assert.Less(t, opening.At, decisive)
	assert.Less(t, decisive, opening.At+100*time.Millisecond)
}

// Two lessons build their step descriptions from the plain-language text of a stale read's events.
func TestStaleReadHasPlainDescriptions(t *testing.T) {
	for lesson, want := range map[string]string{"03-what-is-correct": `the value "1"`, "q3-a-replicated-queue": `the response "no value"`} {
		links := linksOf(lessons(t)[lesson])
		l, err := recording.ParseLink(links[slices.IndexFunc(links, func(link string) bool { return strings.Contains(link, "/backup/") })])
		require.NoError(t, err)
		r, err := l.Record()
		require.NoError(t, err)
		last := ""
		for _, e := range r.Detail(1, recording.ChunkEvents).Events {
			assert.False(t, strings.HasPrefix(e.Name, "timer") || e.Kind == "sent" && e.Plain == "", "event %v has no plain-language description", e)
			if e.Kind == "delivered" && e.Name == "Reply" {
				last = e.Plain
			}
		}
		assert.Equal(t, want, last)
	}
}

// In lateCandidate, S2 is missing a chosen command and starts an election, but loses it to S4.
const lateCandidate = "sandbox/paxos/1?v=8&at=9s&faults=crash,start=391ms,end=659ms,target=S2;request,at=392ms,from=C1;" +
	"crash,start=460ms,target=S1;expiry,at=660ms,target=S2"

// nearMisses lists the attempts that each challenge must reject.
var nearMisses = map[string][]string{
	"one-message": {
		"sandbox/raft/1?v=8&at=9s&faults=crash,start=390ms,target=S5;request,at=400ms,from=C1",
		"sandbox/raft/1?v=8&at=9s&faults=crash,start=390ms,target=S3+S4+S5;request,at=400ms,from=C1",
	},
	"a-bad-network":   {"sandbox/raft/1?v=8&at=9s&faults=request,at=400ms,from=C1;request,at=600ms,from=C1;request,at=800ms,from=C1"},
	"what-is-correct": {"sandbox-reads/backup/1?v=8&at=9s&faults=request,at=100ms,from=C1,to=S1;request,at=400ms,from=C1,to=S1"},
	"a-leader":        {"sandbox/raft/1?v=8&at=9s&faults=partition,start=400ms,side=S5"},
	"raft":            {"sandbox/raft/1?v=8&at=9s&faults=request,at=400ms,from=C1;crash,start=600ms,end=1s,target=all"},
	"paxos": {
		lateCandidate,
		"sandbox/paxos/1?v=8&at=9s&faults=request,at=400ms,from=C1;crash,start=700ms,target=S1",
		"sandbox/paxos/1?v=8&at=9s&faults=crash,start=391ms,end=500ms,target=S5;request,at=392ms,from=C1;crash,start=900ms,target=S1;expiry,at=920ms,target=S5",
		"sandbox/paxos/1?v=8&at=9s&faults=partition,start=391ms,side=S5;request,at=392ms,from=C1;crash,start=900ms,target=S1",
		"sandbox/paxos/1?v=8&at=9s&faults=partition,start=391ms,side=S1+S2;request,at=392ms,from=C1,to=S1",
	},
	"snapshots": {
		withSnapshots + "request+server=1;request+server=1;request+server=1;deliver", // S1 takes its own snapshot instead of receiving one
		withSnapshots + "stop+server=3;request+server=1;request+server=1;request+server=1;deliver;start+server=3;heartbeat+server=1;deliver",
		withSnapshots + "stop+server=1;timeout+server=2;deliver;start+server=1;heartbeat+server=2;deliver",
	},
	"members": {
		duringChange + "deliver+max=12;" + oldOnesCrash + "timeout+server=4;deliver", // the old members crash while the joint configuration is still in effect
		duringChange + "deliver;request+server=1;deliver;heartbeat+server=1;deliver;" + oldOnesCrash + "state",
		duringChange + "deliver;stop+server=1;timeout+server=4;deliver",
		"step/raft/-1/cluster+n=1;stop+server=1",
	},
	"one-value": {"step/synod/-1/cluster+n=5+proposers=2;deliver+only=(2,4,5)"},
	"a-replicated-queue": {
		"queue-sandbox/raft/1?v=8&at=19s&faults=crash,start=1s,target=leader;action,at=2s,target=C1,do=publish",
		"queue-sandbox/raft/1?v=8&at=19s&faults=crash,start=1s,target=C2;action,at=1.5s,target=C1,do=publish;crash,start=2s,target=S3;action,at=3s,target=C3,do=consume",
	},
	"cut-off": {
		"sandbox-reads/raft/1?v=8&at=9s&faults=partition,start=400ms,side=S1;request,at=700ms,from=C1,to=S2;request,at=900ms,from=C1,to=S2",
		"sandbox-reads/raft/1?v=8&at=9s&faults=partition,start=400ms,side=S1;request,at=700ms,from=C1,to=S2;crash,start=850ms,target=S3;request,at=900ms,from=C1,to=S2",
		"sandbox-reads/raft/1?v=8&at=9s&faults=partition,start=400ms,side=S1;request,at=700ms,from=C1,to=S2;request,at=900ms,from=C1,to=S1;drop,at=901ms,from=C1,to=S1",
	},
	"a-queue": {"queue-playground/raft/1?v=8&at=19s&faults=action,at=1s,target=C3,do=consume+alerts;action,at=2s,target=C1,do=publish+topic+order.error"},
	"mqtt":    {"mqtt-playground/mqtt/1?v=8&at=19s&faults=action,at=1s,target=C3,do=subscribe+1;action,at=3s,target=C1,do=publish+1"},
}

package story

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"quorumlab/internal/text/wrap"
)

// Telling is a case study together with the results of running its demonstrations.
type Telling struct {
	Story    Story
	Seed     uint64
	Outcomes []Outcome // one per act, in the order of Story.Acts
}

// Tell runs all the demonstrations in a case study with the given seed. It stops at the first
// error.
func Tell(s Story, seed uint64) (*Telling, error) {
	t := &Telling{Story: s, Seed: seed}
	for _, a := range s.Acts {
		o, err := a.Play(seed)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.Name, err)
		}
		t.Outcomes = append(t.Outcomes, o)
	}
	return t, nil
}

// Shown reports whether every demonstration in the case study produced its expected result.
func (t *Telling) Shown() bool {
	for _, o := range t.Outcomes {
		if !o.Shown {
			return false
		}
	}
	return true
}

// lineWidth is the column at which paragraphs are wrapped.
const lineWidth = 80

// WriteText writes the case study and its results to w as plain text. If accounts is true, it also
// includes each demonstration's detailed output, such as a space-time diagram, which can be long.
func (t *Telling) WriteText(w io.Writer, accounts bool) error {
	var b strings.Builder
	section := func(heading, text string) { fmt.Fprintf(&b, "\n%s\n%s", heading, indented(text)) }
	fmt.Fprintf(&b, "%s: %s\n", t.Story.Name, t.Story.Title)
	section("What to look for", t.Story.Watch)
	section("What happens", t.Story.Happens)
	for i, a := range t.Story.Acts {
		t.writeAct(&b, a, t.Outcomes[i], accounts)
	}
	if len(t.Story.Bugs) > 0 {
		fmt.Fprintf(&b, "\nThe incorrect behaviour is available as a planted bug. To run it:\n")
		for _, command := range t.Story.Commands() {
			fmt.Fprintf(&b, "  %s\n", command)
		}
	}
	fmt.Fprintf(&b, "\nTo view it in the browser:\n")
	for _, command := range t.Story.Players() {
		fmt.Fprintf(&b, "  %s\n", command)
	}
	section("Why", t.Story.Why)
	fmt.Fprintf(&b, "\nFurther reading\n")
	for _, source := range t.Story.Read {
		b.WriteString(indented("- " + source))
	}
	section("Discussion question", t.Story.Question)
	_, err := io.WriteString(w, b.String())
	return err
}

// factLabels rewords fact names for display. The names themselves must not change, because scripts
// look them up in the JSON output.
var factLabels = strings.NewReplacer(
	"(c): servers with the entry of term 2", "servers with the entry from term 2 after step (c)",
	"(c): commit index of S1", "S1's commit index after step (c)",
	"later: servers with the entry of term 2", "servers with the entry from term 2 at the end",
	"servers with the entry of term 3", "servers with the entry from term 3 at the end",
	"servers with the entry of term 2", "servers with the entry from term 2",
	"commit index of S1", "S1's commit index",
	"longest time without an answer", "longest response gap",
	"increase of the highest", "increase in the highest",
	"after the return", "after the partition healed",
	"something is chosen", "fraction of runs that chose a value",
	"runs that lose something, or do not come back", "runs that lost data or did not recover",
	"commits that arrive", "commit requests received",
	"what the checker finds", "checker result",
	"S2 refused the change at first", "S2 rejected the first request",
	"S2 granted it later", "S2 accepted the retry",
	"committed when S1 comes back, up to index", "commit index when S1 rejoins",
	"what was committed is in the log of every leader", "every leader has all committed entries",
)

// factSentences replaces the facts whose values are 1 for true and 0 for false, because they come
// from an experiment's numeric rows.
var factSentences = map[Fact]string{
	{"S5 leads", "1"}: "S5 wins the next election",
	{"S5 leads", "0"}: "S5 does not win the next election",
}

// describeFact returns the line that the text output shows for f.
func describeFact(f Fact) string {
	if sentence, ok := factSentences[f]; ok {
		return sentence
	}
	return factLabels.Replace(f.Name) + ": " + f.Value
}

// writeAct writes the timeline and results of one demonstration to b.
func (t *Telling) writeAct(b *strings.Builder, a Act, o Outcome, account bool) {
	kind := "correct behaviour"
	if a.Wrong {
		kind = "with the bug"
	}
	fmt.Fprintf(b, "\nRun: %s (%s)\n", a.Name, kind)
	for _, s := range o.Scenes {
		fmt.Fprintf(b, "  %10v  %s\n", s.At.Round(10*time.Microsecond), s.What)
	}
	for _, f := range o.Facts {
		fmt.Fprintf(b, "  %s\n", describeFact(f))
	}
	verdict := "observed"
	if !o.Shown {
		verdict = "NOT OBSERVED"
	}
	fmt.Fprintf(b, "  %s: %s\n", verdict, a.Promise)
	switch {
	case o.Account == "":
	case account:
		fmt.Fprintf(b, "\n    %s\n", strings.ReplaceAll(strings.TrimRight(o.Account, "\n"), "\n", "\n    "))
	default:
		fmt.Fprintf(b, "  (use --account for details)\n")
	}
}

// indented word-wraps each line of text and indents the result by two spaces.
func indented(text string) string {
	var b strings.Builder
	for paragraph := range strings.SplitSeq(text, "\n") {
		for _, line := range wrap.Indented(paragraph, "  ", lineWidth) {
			b.WriteString(line + "\n")
		}
	}
	return b.String()
}

// MarshalJSON implements json.Marshaler.
func (t *Telling) MarshalJSON() ([]byte, error) {
	type scene struct {
		Ms   float64 `json:"ms"`
		What string  `json:"what"`
	}
	type act struct {
		Act     string  `json:"act"`
		Wrong   bool    `json:"wrong"`
		Promise string  `json:"promise"`
		Shown   bool    `json:"shown"`
		Facts   []Fact  `json:"facts"`
		Scenes  []scene `json:"scenes"`
		Account string  `json:"account"`
	}
	acts := []act{}
	for i, a := range t.Story.Acts {
		o := t.Outcomes[i]
		scenes := []scene{}
		for _, s := range o.Scenes {
			scenes = append(scenes, scene{float64(s.At) / float64(time.Millisecond), s.What})
		}
		acts = append(acts, act{a.Name, a.Wrong, a.Promise, o.Shown, o.Facts, scenes, o.Account})
	}
	return json.Marshal(map[string]any{
		"story": t.Story.Name, "title": t.Story.Title, "seed": t.Seed, "watch": t.Story.Watch, "happens": t.Story.Happens,
		"why": t.Story.Why, "read": t.Story.Read, "question": t.Story.Question, "acts": acts, "commands": t.Story.Commands(), "play": append([]string{}, t.Story.Players()...),
	})
}

package report

import (
	"encoding/json"
	"html/template"
	"time"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/simulation/runrecord"
	"quorumlab/lab"
	"quorumlab/play/page"
)

// recordedRun is the JSON form of a run that is embedded in a page for the player. See recorded.js
// in package page.
type recordedRun struct {
	Recording recording.Recording `json:"recording"`
	Details   []recording.Detail  `json:"details"`
	Cause     *shownCause         `json:"cause,omitempty"`
	Path      *recording.Path     `json:"path,omitempty"`
}

// shownCause tells the player when a failing run went wrong. See cause.js in package page.
type shownCause struct {
	*lab.Cause
	When  string `json:"when"`
	Rates string `json:"rates"`
}

// recordParts records a range of events from each run. The player shows the recordings side by
// side, with a shared cursor.
func recordParts(runs []*lab.Result, overviews []*runrecord.Overview, parts []runrecord.Stretch) (all []recordedRun, recorded []*recording.Run) {
	for i, s := range parts {
		recorded = append(recorded, recording.Part(runs[i], overviews[i].Times, s.First, s.Last, s.Focus))
	}
	command := recording.CommandFor(recorded...)
	for i, run := range recorded {
		run.Play = command
		shown := recordedRun{Recording: run.Recording, Details: run.Details()}
		labelsOf(runs[i]).renameClients(&shown)
		all = append(all, shown)
	}
	return all, recorded
}

// addCause adds the cause of the failure to a recording, if a cause is known.
func (r runRenderer) addCause(run *recordedRun) {
	if c := r.Result.ShortCause(); c != nil {
		run.Cause = &shownCause{c, c.When(), c.Rates()}
	}
}

func pack(name string, runs []recordedRun) (page.Recording, error) {
	data, err := json.Marshal(map[string][]recordedRun{"runs": runs})
	return page.Recording{Name: name, Data: data}, err
}

// maxPairEvents is the maximum number of events recorded per run on a comparison page, which may
// contain many pairs of runs.
const maxPairEvents = 1000

// commonWindow chooses a time range to show for all the runs. The range surrounds the violation if
// a run failed, and the first fault otherwise.
func commonWindow(runs []*lab.Result, overviews []*runrecord.Overview) []runrecord.Stretch {
	first := 0
	for i, r := range runs {
		if r.Violation != "" {
			first = i
			break
		}
	}
	s := runs[first].Stretch(lab.Window{}, overviews[first].Times, maxPairEvents)
	start, end := s.Start, s.End
	for i, r := range runs {
		other := r.Stretch(lab.Window{At: max(s.Focus, 1)}, overviews[i].Times, maxPairEvents)
		if max(start, other.Start) < min(end, other.End) { // skip a run that ended before the range
			start, end = max(start, other.Start), min(end, other.End)
		}
	}
	var parts []runrecord.Stretch
	for i, r := range runs {
		part := r.Between(start, end, overviews[i].Times)
		part.Focus = max(s.Focus, time.Duration(0))
		parts = append(parts, part)
	}
	return parts
}

// packedClass is the HTML attribute that marks a script element as containing the compressed
// recordings of a Raft and Paxos comparison.
const packedClass = `class="packed"`

// record returns the HTML fragment that shows the Raft and Paxos runs in the player. The content is
// compressed, and the script from Frame unpacks it on demand. Without compression, a page that
// compares many scenarios would be ten times as large.
func (p *Pair) record(overviews []*runrecord.Overview) (template.HTML, error) {
	parts := commonWindow(p.Results, overviews)
	runs, _ := recordParts(p.Results, overviews, parts)
	embedded, err := pack("", runs)
	if err != nil {
		return "", err
	}
	var pages []runPage
	for i, r := range p.Results {
		pages = append(pages, runRenderer{r}.page(parts[i], len(overviews[i].Times)))
	}
	report, err := runsReport(pages...)
	if err != nil {
		return "", err
	}
	// The JSON is safe to embed: json.Marshal escapes "<", so the data cannot close the script
	// element.
	inside := page.Report(report) + `<script type="application/json" class="recording">` + string(embedded.Data) + "</script>\n"
	packed, err := page.Pack([]byte(inside))
	title := template.HTMLEscapeString(titleOf(p.Scenario))
	return template.HTML(`<script type="text/plain" data-title="` + title + `" ` + packedClass + ">" + packed + "</script>"), err
}

package report

import (
	"fmt"
	"html/template"
	"slices"
	"time"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/simulation/runrecord"
	"quorumlab/lab"
	"quorumlab/play/page"
)

// slowest is the template data for the report section that shows the critical path of the slowest
// operation.
type slowest struct {
	Title      string
	Start      string
	Length     string
	Address    string // URL fragment that opens the path in the player
	Parts      []slowestRow
	Steps      []slowestRow
	OtherSteps int // number of steps omitted from Steps
}

// slowestRow is a table row that shows one latency component or one step of the critical path.
type slowestRow struct {
	Name, Place, Detail string
	Time                string
	Fill                recording.Fill
	Bar                 template.CSS // the bar's colour and its position between request and response
}

// maxSteps limits the length of the step table. A client that retries for several seconds can
// produce thousands of steps.
const maxSteps = 200

// slowestName names the extra recording that a report includes if its main recording does not cover
// the critical path.
const slowestName = "slowest"

// slowestPath returns the critical path of the slowest operation, or nil if the cause of its
// latency is unknown.
func slowestPath(run *recording.Run) (p *recording.Path) {
	// Finding the path calls methods on the user's servers at times when the original run did not.
	// If a method panics, skip this section, because the user needs the rest of the report to debug
	// the problem.
	defer func() {
		if recover() != nil {
			p = nil
		}
	}()
	if p = run.CriticalPath(recording.SlowestPath); p == nil || !p.IsExplained() {
		return nil
	}
	return p
}

// recordWithSlowest records the range s for the player. If the slowest operation lies outside that
// range, it adds a second recording that covers the operation.
func (r runRenderer) recordWithSlowest(o *runrecord.Overview, s runrecord.Stretch) ([]page.Recording, *slowest, error) {
	runs := []*lab.Result{r.Result}
	first, recorded := recordParts(runs, []*runrecord.Overview{o}, []runrecord.Stretch{s})
	r.addCause(&first[0])
	path := slowestPath(recorded[0])
	if path == nil {
		packed, err := pack("", first)
		return []page.Recording{packed}, nil, err
	}
	shown := r.describeSlowest(path, first[0].Recording)
	around := r.stretchAround(path, o.Times)
	if s.First <= around.First && around.Last <= s.Last {
		first[0].Path = path
		packed, err := pack("", first)
		return []page.Recording{packed}, shown, err
	}
	second, _ := recordParts(runs, []*runrecord.Overview{o}, []runrecord.Stretch{around})
	second[0].Path = path
	second[0].Recording.Roles = rolesOf(o)
	shown.Address = "#" + slowestName + "?path=" + path.Name
	one, err := pack("", first)
	if err != nil {
		return nil, nil, err
	}
	two, err := pack(slowestName, second)
	return []page.Recording{one, two}, shown, err
}

// stretchAround returns the range of events that covers a critical path with a small margin,
// limited to maxReportEvents.
func (r runRenderer) stretchAround(p *recording.Path, times []time.Duration) runrecord.Stretch {
	margin := (p.End - p.Start) / 10
	s := r.Result.Between(max(p.Start-margin, 0), p.End+margin, times)
	// Include the preceding event, because playback cannot start before the first recorded event.
	s.First = max(s.First-1, 1)
	s.Last = min(s.Last+1, s.First+maxReportEvents-1, uint64(len(times)))
	s.Focus = p.Start
	return s
}

// rolesOf returns each server's roles over the whole run. The player's diagram needs them if a
// critical path extends beyond its recording.
func rolesOf(o *runrecord.Overview) [][]recording.Turn {
	roles := make([][]recording.Turn, len(o.Tracks))
	for server, track := range o.Tracks {
		roles[server] = []recording.Turn{}
		for _, t := range track {
			turn := recording.Turn{At: t.At, Up: t.View.Up, Role: t.View.Kind, RoleName: t.View.Role, Term: t.View.Term}
			roles[server] = append(roles[server], turn)
		}
	}
	return roles
}

func (r runRenderer) describeSlowest(p *recording.Path, run recording.Recording) *slowest {
	length := p.End - p.Start
	shown := &slowest{
		Title:      "The slowest operation",
		Start:      fmt.Sprintf("%.6f s", p.Start.Seconds()),
		Length:     inMilliseconds(length),
		Address:    "#?path=" + p.Name,
		OtherSteps: max(len(p.Steps)-maxSteps, 0),
	}
	if r.Result.Messages != nil {
		shown.Title = "The slowest message"
	}
	row := func(part recording.PathPart, after, takes time.Duration) slowestRow {
		percent := func(d time.Duration) float64 { return 100 * d.Seconds() / length.Seconds() }
		bar := fmt.Sprintf("background-color: %s; margin-left: %.2f%%; width: %.2f%%", part.Fill.Colour, percent(after), percent(takes))
		return slowestRow{Name: part.Name, Time: inMilliseconds(takes), Fill: part.Fill, Bar: template.CSS(bar)}
	}
	for _, part := range p.Parts {
		shown.Parts = append(shown.Parts, row(part, 0, part.Time))
	}
	for _, step := range p.Steps[:min(len(p.Steps), maxSteps)] {
		part := p.Parts[slices.IndexFunc(p.Parts, func(part recording.PathPart) bool { return part.Name == step.Part })]
		one := row(part, step.Start-p.Start, step.End-step.Start)
		one.Place = machineName(run, step.From)
		if step.To != step.From {
			one.Place += " → " + machineName(run, step.To)
		}
		one.Detail = step.Detail
		shown.Steps = append(shown.Steps, one)
	}
	return shown
}

func machineName(run recording.Recording, machine int) string {
	switch {
	case machine < 0:
		return ""
	case machine < len(run.Servers):
		return run.Servers[machine]
	}
	return fmt.Sprintf("C%d", machine-len(run.Servers)+1)
}

func inMilliseconds(d time.Duration) string { return fmt.Sprintf("%.3f ms", d.Seconds()*1000) }

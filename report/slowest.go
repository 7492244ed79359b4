package report

import (
	"fmt"
	"html/template"
	"slices"
	"time"

	"quorumlab/lab"
	"quorumlab/play"
	"quorumlab/play/page"
)

// slowest is the critical path of a run's slowest operation, as a page has it below the player.
type slowest struct {
	Title      string
	Start      string
	Length     string
	Address    string // shows it in the player
	Parts      []slowestRow
	Steps      []slowestRow
	OtherSteps int // that are not listed
}

// slowestRow is a part or a step of the path.
type slowestRow struct {
	Name, Place, Detail string
	Time                string
	Fill                play.Fill
	Bar                 template.CSS // its colour, and its place on the way from call to answer
}

// maxSteps limits the table. A client that asks again for seconds causes thousands of steps.
const maxSteps = 200

// slowestName is that of the recording which a page gets if its first one doesn't contain the path.
const slowestName = "slowest"

// slowestPath returns the path of the slowest operation, or nil if its causes are not known.
func slowestPath(run *play.Run) (p *play.Path) {
	// The search calls methods of the user's servers at new moments. If one panics, the user needs the rest of the
	// report all the more.
	defer func() {
		if recover() != nil {
			p = nil
		}
	}()
	if p = run.CriticalPath(play.SlowestPath); p == nil || !p.IsExplained() {
		return nil
	}
	return p
}

// recordWithSlowest records a stretch of the run for the player, and the slowest operation too if it lies outside.
func (r runRenderer) recordWithSlowest(o *lab.Overview, s lab.Stretch) ([]page.Recording, *slowest, error) {
	runs := []*lab.Result{r.Result}
	first, recorded := recordParts(runs, []*lab.Overview{o}, []lab.Stretch{s})
	r.addCause(&first[0])
	path := slowestPath(recorded[0])
	if path == nil {
		recording, err := pack("", first)
		return []page.Recording{recording}, nil, err
	}
	shown := r.describeSlowest(path, first[0].Recording)
	around := r.stretchAround(path, o.Times)
	if s.First <= around.First && around.Last <= s.Last {
		first[0].Path = path
		recording, err := pack("", first)
		return []page.Recording{recording}, shown, err
	}
	second, _ := recordParts(runs, []*lab.Overview{o}, []lab.Stretch{around})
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

// stretchAround returns the events of a path and some before and after it, as many as a page may have.
func (r runRenderer) stretchAround(p *play.Path, times []time.Duration) lab.Stretch {
	margin := (p.End - p.Start) / 10
	s := r.Between(max(p.Start-margin, 0), p.End+margin, times)
	s.First = max(s.First-1, 1) // a recording begins at its first event
	s.Last = min(s.Last+1, s.First+maxReportEvents-1, uint64(len(times)))
	s.Focus = p.Start
	return s
}

// rolesOf returns the roles in the whole run, which the diagram needs if a path is longer than its recording.
func rolesOf(o *lab.Overview) [][]play.Turn {
	roles := make([][]play.Turn, len(o.Tracks))
	for server, track := range o.Tracks {
		roles[server] = []play.Turn{}
		for _, t := range track {
			turn := play.Turn{At: t.At, Up: t.View.Up, Role: t.View.Kind, RoleName: t.View.Role, Term: t.View.Term}
			roles[server] = append(roles[server], turn)
		}
	}
	return roles
}

func (r runRenderer) describeSlowest(p *play.Path, run play.Recording) *slowest {
	length := p.End - p.Start
	shown := &slowest{
		Title:      "The slowest operation",
		Start:      fmt.Sprintf("%.6f s", p.Start.Seconds()),
		Length:     inMilliseconds(length),
		Address:    "#?path=" + p.Name,
		OtherSteps: max(len(p.Steps)-maxSteps, 0),
	}
	if r.Messages != nil {
		shown.Title = "The slowest message"
	}
	row := func(part play.PathPart, after, takes time.Duration) slowestRow {
		percent := func(d time.Duration) float64 { return 100 * d.Seconds() / length.Seconds() }
		bar := fmt.Sprintf("background-color: %s; margin-left: %.2f%%; width: %.2f%%", part.Fill.Colour, percent(after), percent(takes))
		return slowestRow{Name: part.Name, Time: inMilliseconds(takes), Fill: part.Fill, Bar: template.CSS(bar)}
	}
	for _, part := range p.Parts {
		shown.Parts = append(shown.Parts, row(part, 0, part.Time))
	}
	for _, step := range p.Steps[:min(len(p.Steps), maxSteps)] {
		part := p.Parts[slices.IndexFunc(p.Parts, func(part play.PathPart) bool { return part.Name == step.Part })]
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

func machineName(run play.Recording, machine int) string {
	switch {
	case machine < 0:
		return ""
	case machine < len(run.Servers):
		return run.Servers[machine]
	}
	return fmt.Sprintf("C%d", machine-len(run.Servers)+1)
}

func inMilliseconds(d time.Duration) string { return fmt.Sprintf("%.3f ms", d.Seconds()*1000) }

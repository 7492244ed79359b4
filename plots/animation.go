package plots

import (
	"fmt"
	"html"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/google/renameio/v2/maybe"
)

// Animation is a Diagram that moves: servers in a circle, and messages that travel between them. It
// is an SVG picture without a script, so that it also moves inside a page of documentation. Lifelines
// are the servers.
type Animation Diagram

// Times in the picture. A millisecond takes slowdown, but never more than longestWait passes without
// an event.
const (
	slowdown    = 350 * time.Millisecond
	longestWait = 900 * time.Millisecond
	restAtEnd   = 2500 * time.Millisecond
)

// animationWidth is the width of the picture; other lengths are relative to it.
const (
	animationWidth  = 640.0
	animationHeight = 420.0
	serverRadius    = 32.0
	refusalScale    = 1.6
)

// roleColours are the fills of servers, by Part.
var roleColours = [...]string{"#d9dee4", "#d9dee4", "#f0b429", "#4cc38a", "#f0a58a"}

// moving draws an Animation.
type moving struct {
	Animation
	strings.Builder
	instants []time.Duration // at which something happens
	shown    []time.Duration // the same in the picture
	length   time.Duration
	allTypes []string // of messages, in the order of their colours
	refusals bool     // one was drawn
}

// Save writes the picture to an SVG file.
func (a Animation) Save(path string) error {
	if filepath.Ext(path) != ".svg" {
		return fmt.Errorf("plots: cannot save %q: an animation must be an .svg file", path)
	}
	return maybe.WriteFile(path, a.SVG(), 0o644)
}

// SVG draws the picture. It repeats for ever.
func (a Animation) SVG() []byte {
	m := &moving{Animation: a, allTypes: (*Diagram)(&a).types()}
	m.setTimes()
	fmt.Fprintf(m, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %g %g" role="img"><title>%s</title>
<style>.paper{fill:#fff}text{font:16px "Liberation Sans",Arial,Helvetica,sans-serif;text-anchor:middle;fill:#1b1b1b}.role{font-size:14px;paint-order:stroke;stroke:#fff;stroke-width:4px}.says{font-size:20px;font-weight:bold}.link{stroke:#cfd4da}.server{stroke:#59636e;stroke-width:2}.name{font-weight:bold}@media(prefers-color-scheme:dark){.paper{fill:#0d1117}.role{stroke:#0d1117}text{fill:#e8eaed}.name{fill:#101418}.link{stroke:#3a4149}.server{stroke:#98a2ad}}</style>
<rect class="paper" width="100%%" height="100%%" rx="8"/>
`, animationWidth, animationHeight, html.EscapeString(a.Title))
	for i := range a.Lifelines {
		for j := range i {
			x1, y1 := m.place(i)
			x2, y2 := m.place(j)
			fmt.Fprintf(m, `<path class="link" d="M%.0f %.0fL%.0f %.0f"/>`, x1, y1, x2, y2)
		}
	}
	m.WriteString("\n")
	types := m.messages()
	for i := range a.Lifelines {
		m.server(i)
	}
	m.captions()
	m.legend(types)
	m.WriteString("</svg>\n")
	return []byte(m.String())
}

// legend draws the types of messages, and the mark of a refusal if there is one.
func (m *moving) legend(types []string) {
	if m.refusals {
		types = append(types, "refusal")
	}
	for i, name := range types {
		x := animationWidth * (float64(i) + 0.5) / float64(len(types))
		if m.refusals && i == len(types)-1 {
			m.WriteString(refusalAt(x, animationHeight-32, refusalScale))
		}
		for j, typ := range []string{name, name + "Reply"} {
			if slices.Contains(m.allTypes, typ) {
				fmt.Fprintf(m, `<circle cx="%.0f" cy="%g" r="7" %s/>`, x+20*float64(j)-10, animationHeight-32, m.messagePaint(typ))
			}
		}
		fmt.Fprintf(m, `<text class="role" x="%.0f" y="%g">%s</text>`+"\n", x, animationHeight-8, html.EscapeString(name))
	}
}

// setTimes decides when each event happens in the picture.
func (m *moving) setTimes() {
	m.instants = []time.Duration{m.Start, m.End}
	for _, a := range m.Arrows {
		m.instants = append(m.instants, a.Sent, a.Arrived)
	}
	for _, l := range m.Lifelines {
		for _, s := range l.Stretches {
			m.instants = append(m.instants, s.Start)
		}
	}
	m.instants = slices.DeleteFunc(m.instants, func(t time.Duration) bool { return t < m.Start || t > m.End })
	slices.Sort(m.instants)
	m.instants = slices.Compact(m.instants)
	for i, t := range m.instants {
		if i > 0 {
			wait := float64(t-m.instants[i-1]) / float64(time.Millisecond) * float64(slowdown)
			m.length += time.Duration(min(wait, float64(longestWait)))
		}
		m.shown = append(m.shown, m.length)
	}
	m.length += restAtEnd
}

// at returns when an event happens, as a part of the whole animation.
func (m *moving) at(t time.Duration) float64 {
	i, _ := slices.BinarySearch(m.instants, min(max(t, m.Start), m.End))
	return m.shown[i].Seconds() / m.length.Seconds()
}

// place returns the centre of a server.
func (m *moving) place(server int) (x, y float64) {
	angle := 2 * math.Pi * float64(server) / float64(len(m.Lifelines))
	return animationWidth/2 + 215*math.Sin(angle), 190 - 110*math.Cos(angle)
}

// beginAnimation writes the beginning of an animated attribute.
func (m *moving) beginAnimation(attribute string) string {
	return fmt.Sprintf(`<animate attributeName="%s" dur="%.2fs" repeatCount="indefinite" calcMode="discrete"`, attribute, m.length.Seconds())
}

// showBetween shows an element from a time on, until another.
func (m *moving) showBetween(start, end time.Duration) string {
	from, to := m.at(start), m.at(end)
	if end >= m.End {
		to = 1
	}
	if from == 0 {
		return fmt.Sprintf(`%s values="1;0" keyTimes="0;%.4f"/>`, m.beginAnimation("opacity"), to)
	}
	return fmt.Sprintf(`%s values="0;1;0" keyTimes="0;%.4f;%.4f"/>`, m.beginAnimation("opacity"), from, to)
}

// messages draws the messages, and returns their types. A reply has no entry of its own.
func (m *moving) messages() (types []string) {
	for _, a := range m.Arrows {
		from, to := m.at(a.Sent), m.at(a.Arrived)
		if a.From == a.To || from >= to || a.Sent < m.Start {
			continue
		}
		name := strings.TrimSuffix(a.Type, "Reply")
		if !a.Refusal && !slices.Contains(types, name) {
			types = append(types, name)
		}
		x1, y1 := m.place(a.From)
		x2, y2 := m.place(a.To)
		motion := fmt.Sprintf(`<animateMotion dur="%.2fs" repeatCount="indefinite" calcMode="linear" path="M%.0f %.0fL%.0f %.0f" keyPoints="0;0;1;1" keyTimes="0;%.4f;%.4f;1"/>%s`,
			m.length.Seconds(), x1, y1, x2, y2, from, to, m.showBetween(a.Sent, a.Arrived))
		if a.Refusal {
			m.refusals = true
			fmt.Fprintf(m, `<g opacity="0">%s%s</g>`+"\n", refusalAt(0, 0, refusalScale), motion)
			continue
		}
		fmt.Fprintf(m, `<circle r="7" %s opacity="0">%s</circle>`+"\n", m.messagePaint(a.Type), motion)
	}
	return types
}

// messagePaint returns the attributes of a message. It has its colour of the diagrams and the player. Replies are hollow.
func (m *moving) messagePaint(typ string) string {
	colour := hex(seriesColours[slices.Index(m.allTypes, typ)%len(seriesColours)])
	if strings.HasSuffix(typ, "Reply") {
		return `fill="none" stroke-width="3" stroke="` + colour + `"`
	}
	return `fill="` + colour + `"`
}

// server draws a server. Where nothing moves, it shows the last role.
func (m *moving) server(i int) {
	x, y := m.place(i)
	var roles strings.Builder
	fills, times, last := []string{}, []string{}, ""
	for _, s := range m.Lifelines[i].Stretches {
		if s.End <= m.Start || s.Start >= m.End {
			continue
		}
		last = roleColours[min(int(s.Part), len(roleColours)-1)]
		fills, times = append(fills, last), append(times, fmt.Sprintf("%.4f", m.at(s.Start)))
		visible := 0
		if s.End >= m.End {
			visible = 1
		}
		fmt.Fprintf(&roles, `<text class="role" x="%.0f" y="%.0f" opacity="%d">%s%s</text>`, x, y+serverRadius+18, visible, html.EscapeString(s.Label), m.showBetween(s.Start, s.End))
	}
	fmt.Fprintf(m, `<circle class="server" cx="%.0f" cy="%.0f" r="%g" fill="%s">%s values="%s" keyTimes="%s"/></circle><text class="name" x="%.0f" y="%.0f">%s</text>%s`+"\n",
		x, y, serverRadius, last, m.beginAnimation("fill"), strings.Join(fills, ";"), strings.Join(times, ";"), x, y+6, html.EscapeString(m.Lifelines[i].Name), roles.String())
}

// captions says what happens: crashes, candidates and leaders.
func (m *moving) captions() {
	type caption struct {
		at   time.Duration
		text string
	}
	var all []caption
	var crash time.Duration
	for _, l := range m.Lifelines {
		for _, s := range l.Stretches {
			if s.Part == Down && s.Start > m.Start && s.Start < m.End {
				crash = s.Start
			}
		}
	}
	for _, l := range m.Lifelines {
		for i, s := range l.Stretches {
			later := fmt.Sprintf("%d ms later, ", (s.Start - crash).Round(time.Millisecond).Milliseconds())
			switch {
			case s.Start >= m.End || s.End <= m.Start:
			case s.Start <= m.Start && s.Part == Leading:
				all = append(all, caption{m.Start, l.Name + " is the leader"})
			case s.Start <= m.Start:
			case s.Part == Down:
				all = append(all, caption{s.Start, l.Name + " crashes"})
			case s.Part == Standing && l.Stretches[i-1].Part != Standing:
				all = append(all, caption{s.Start, later + l.Name + " asks for votes"})
			case s.Part == Leading:
				all = append(all, caption{s.Start, later + l.Name + " is the new leader"})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b caption) int { return int(a.at - b.at) })
	for i, c := range all {
		end, visible := m.End, 1
		if i+1 < len(all) {
			end, visible = all[i+1].at, 0
		}
		fmt.Fprintf(m, `<text class="says" x="%g" y="28" opacity="%d">%s%s</text>`+"\n", animationWidth/2, visible, html.EscapeString(c.text), m.showBetween(c.at, end))
	}
}

package plots

import (
	"fmt"
	"html"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gonum.org/v1/plot/text"

	"quorumlab/internal/system/atomicfile"
)

// Animation is an animated version of a [Diagram]. Each lifeline is drawn as a server on a circle,
// and messages travel between the servers. The output is an SVG image that uses no scripts, so it
// also plays when embedded in a documentation page.
type Animation Diagram

// These constants control playback speed. One simulated millisecond takes slowdown to play, but the
// pause between two events is capped at maxIdle. The last frame is held for finalPause.
const (
	slowdown   = 350 * time.Millisecond
	maxIdle    = 900 * time.Millisecond
	finalPause = 2500 * time.Millisecond
)

// Dimensions of the animation. Lengths are in viewBox units, so they scale with the image.
const (
	animationWidth  = 640.0
	animationHeight = 420.0
	serverRadius    = 32.0
	refusalScale    = 1.6
)

// roleColours contains the fill colour of a server in each role, indexed by Part.
var roleColours = [...]string{"#d9dee4", "#d9dee4", "#f0b429", "#4cc38a", "#f0a58a"}

// The fonts that the animation's style sheet selects.
var (
	roleText       = textStyle(14, black)
	serverNameText = bold(textStyle(16, black))
	eventText      = bold(textStyle(20, black))
)

// fixedWidth returns the attributes that make a text element keep its width in any font.
func fixedWidth(content string, style text.Style) string {
	return `textLength="` + textLength(content, style) + `" lengthAdjust="spacingAndGlyphs"`
}

// animationPainter renders an Animation as SVG.
type animationPainter struct {
	Animation
	strings.Builder
	instants  []time.Duration // simulated times of the events, in ascending order
	playTimes []time.Duration // playback time of each element of instants
	length    time.Duration
	allTypes  []string // message types, in the order in which colours are assigned
	refusals  bool     // whether any rejection has been drawn
}

// Save writes the animation to an SVG file. It returns an error if path does not end in ".svg".
func (a Animation) Save(path string) error {
	if filepath.Ext(path) != ".svg" {
		return fmt.Errorf("plots: cannot save %q: an animation must be saved as an .svg file", path)
	}
	return atomicfile.Write(path, a.SVG(), 0o644)
}

// SVG renders the animation as an SVG image that loops forever.
func (a Animation) SVG() []byte {
	p := &animationPainter{Animation: a, allTypes: (*Diagram)(&a).types()}
	p.setTimes()
	fmt.Fprintf(p, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %g %g" role="img"><title>%s</title>
<style>.paper{fill:#fff}text{font:16px "Liberation Sans",Arial,Helvetica,sans-serif;text-anchor:middle;fill:#1b1b1b}.role{font-size:14px;paint-order:stroke;stroke:#fff;stroke-width:4px}.says{font-size:20px;font-weight:bold}.link{stroke:#cfd4da}.server{stroke:#59636e;stroke-width:2}.name{font-weight:bold}@media(prefers-color-scheme:dark){.paper{fill:#0d1117}.role{stroke:#0d1117}text{fill:#e8eaed}.name{fill:#101418}.link{stroke:#3a4149}.server{stroke:#98a2ad}}</style>
<rect class="paper" width="100%%" height="100%%" rx="8"/>
`, animationWidth, animationHeight, html.EscapeString(a.Title))
	for i := range a.Lifelines {
		for j := range i {
			x1, y1 := p.position(i)
			x2, y2 := p.position(j)
			fmt.Fprintf(p, `<path class="link" d="M%.0f %.0fL%.0f %.0f"/>`, x1, y1, x2, y2)
		}
	}
	p.WriteString("\n")
	types := p.messages()
	for i := range a.Lifelines {
		p.server(i)
	}
	p.captions()
	p.legend(types)
	p.WriteString("</svg>\n")
	return []byte(p.String())
}

// legend draws a legend entry for each message type, followed by the rejection symbol if the
// animation uses it.
func (p *animationPainter) legend(types []string) {
	if p.refusals {
		types = append(types, "rejection")
	}
	for i, name := range types {
		x := animationWidth * (float64(i) + 0.5) / float64(len(types))
		if p.refusals && i == len(types)-1 {
			p.WriteString(refusalAt(x, animationHeight-32, refusalScale))
		}
		for j, typ := range []string{name, name + "Reply"} {
			if slices.Contains(p.allTypes, typ) {
				fmt.Fprintf(p, `<circle cx="%.0f" cy="%g" r="7" %s/>`, x+20*float64(j)-10, animationHeight-32, p.messagePaint(typ))
			}
		}
		fmt.Fprintf(p, `<text class="role" x="%.0f" y="%g" %s>%s</text>`+"\n",
			x, animationHeight-8, fixedWidth(name, roleText), html.EscapeString(name))
	}
}

// setTimes maps the simulated time of each event to a playback time.
func (p *animationPainter) setTimes() {
	p.instants = []time.Duration{p.Start, p.End}
	for _, a := range p.Arrows {
		p.instants = append(p.instants, a.Sent, a.Arrived)
	}
	for _, l := range p.Lifelines {
		for _, s := range l.Stretches {
			p.instants = append(p.instants, s.Start)
		}
	}
	p.instants = slices.DeleteFunc(p.instants, func(t time.Duration) bool { return t < p.Start || t > p.End })
	slices.Sort(p.instants)
	p.instants = slices.Compact(p.instants)
	for i, t := range p.instants {
		if i > 0 {
			wait := float64(t-p.instants[i-1]) / float64(time.Millisecond) * float64(slowdown)
			p.length += time.Duration(min(wait, float64(maxIdle)))
		}
		p.playTimes = append(p.playTimes, p.length)
	}
	p.length += finalPause
}

// at returns the playback time of the event at simulated time t, as a fraction of the animation's
// length.
func (p *animationPainter) at(t time.Duration) float64 {
	i, _ := slices.BinarySearch(p.instants, min(max(t, p.Start), p.End))
	return p.playTimes[i].Seconds() / p.length.Seconds()
}

// position returns the coordinates of a server's centre.
func (p *animationPainter) position(server int) (x, y float64) {
	angle := 2 * math.Pi * float64(server) / float64(len(p.Lifelines))
	return animationWidth/2 + 215*math.Sin(angle), 190 - 110*math.Cos(angle)
}

// beginAnimation returns the start of an <animate> tag for the given attribute. The caller must add
// the values and close the tag.
func (p *animationPainter) beginAnimation(attribute string) string {
	return fmt.Sprintf(`<animate attributeName="%s" dur="%.2fs" repeatCount="indefinite" calcMode="discrete"`,
		attribute, p.length.Seconds())
}

// showBetween returns an <animate> element that makes its parent visible only from start to end.
func (p *animationPainter) showBetween(start, end time.Duration) string {
	from, to := p.at(start), p.at(end)
	if end >= p.End {
		to = 1
	}
	if from == 0 {
		return fmt.Sprintf(`%s values="1;0" keyTimes="0;%.4f"/>`, p.beginAnimation("opacity"), to)
	}
	return fmt.Sprintf(`%s values="0;1;0" keyTimes="0;%.4f;%.4f"/>`, p.beginAnimation("opacity"), from, to)
}

// messages draws the messages and returns the types to list in the legend. A reply shares the
// legend entry of its request.
func (p *animationPainter) messages() (types []string) {
	for _, a := range p.Arrows {
		from, to := p.at(a.Sent), p.at(a.Arrived)
		if a.From == a.To || from >= to || a.Sent < p.Start {
			continue
		}
		name := strings.TrimSuffix(a.Type, "Reply")
		if !a.Refusal && !slices.Contains(types, name) {
			types = append(types, name)
		}
		x1, y1 := p.position(a.From)
		x2, y2 := p.position(a.To)
		motion := fmt.Sprintf(`<animateMotion dur="%.2fs" repeatCount="indefinite" calcMode="linear" path="M%.0f %.0fL%.0f %.0f" keyPoints="0;0;1;1" keyTimes="0;%.4f;%.4f;1"/>%s`,
			p.length.Seconds(), x1, y1, x2, y2, from, to, p.showBetween(a.Sent, a.Arrived))
		if a.Refusal {
			p.refusals = true
			fmt.Fprintf(p, `<g opacity="0">%s%s</g>`+"\n", refusalAt(0, 0, refusalScale), motion)
			continue
		}
		fmt.Fprintf(p, `<circle r="7" %s opacity="0">%s</circle>`+"\n", p.messagePaint(a.Type), motion)
	}
	return types
}

// messagePaint returns the SVG fill and stroke attributes for a message type. The colours match
// those in space-time diagrams and the player, and replies are drawn as hollow circles.
func (p *animationPainter) messagePaint(typ string) string {
	colour := hex(seriesLine(slices.Index(p.allTypes, typ)).Color)
	if strings.HasSuffix(typ, "Reply") {
		return `fill="none" stroke-width="3" stroke="` + colour + `"`
	}
	return `fill="` + colour + `"`
}

// server draws the server with index i. Viewers that do not support animation show the server's
// final role.
func (p *animationPainter) server(i int) {
	x, y := p.position(i)
	var roles strings.Builder
	fills, timeRanks, last := []string{}, []string{}, ""
	for _, s := range p.Lifelines[i].Stretches {
		if s.End <= p.Start || s.Start >= p.End {
			continue
		}
		if len(fills) == 0 && s.Start > p.Start { // SVG requires the first key time to be zero
			fills, timeRanks = append(fills, roleColours[Plain]), append(timeRanks, "0")
		}
		last = roleColours[min(int(s.Part), len(roleColours)-1)]
		fills, timeRanks = append(fills, last), append(timeRanks, fmt.Sprintf("%.4f", p.at(s.Start)))
		visible := 0
		if s.End >= p.End {
			visible = 1
		}
		fmt.Fprintf(&roles, `<text class="role" x="%.0f" y="%.0f" opacity="%d" %s>%s%s</text>`,
			x, y+serverRadius+18, visible, fixedWidth(s.Label, roleText), html.EscapeString(s.Label), p.showBetween(s.Start, s.End))
	}
	fmt.Fprintf(p, `<circle class="server" cx="%.0f" cy="%.0f" r="%g" fill="%s">%s values="%s" keyTimes="%s"/></circle><text class="name" x="%.0f" y="%.0f" %s>%s</text>%s`+"\n",
		x, y, serverRadius, last, p.beginAnimation("fill"), strings.Join(fills, ";"), strings.Join(timeRanks, ";"), x, y+6,
		fixedWidth(p.Lifelines[i].Name, serverNameText), html.EscapeString(p.Lifelines[i].Name), roles.String())
}

// captions draws the captions that announce crashes, candidates and new leaders.
func (p *animationPainter) captions() {
	type caption struct {
		at   time.Duration
		text string
	}
	var all []caption
	var crash time.Duration
	for _, l := range p.Lifelines {
		for _, s := range l.Stretches {
			if s.Part == Down && s.Start > p.Start && s.Start < p.End {
				crash = s.Start
			}
		}
	}
	for _, l := range p.Lifelines {
		for i, s := range l.Stretches {
			later := fmt.Sprintf("%d ms later, ", (s.Start - crash).Round(time.Millisecond).Milliseconds())
			wasCandidate := i > 0 && l.Stretches[i-1].Part == Standing
			switch {
			case s.Start >= p.End || s.End <= p.Start:
			case s.Start <= p.Start && s.Part == Leading:
				all = append(all, caption{p.Start, l.Name + " is the leader"})
			case s.Start <= p.Start:
			case s.Part == Down:
				all = append(all, caption{s.Start, l.Name + " crashes"})
			case s.Part == Standing && !wasCandidate:
				all = append(all, caption{s.Start, later + l.Name + " requests votes"})
			case s.Part == Leading:
				all = append(all, caption{s.Start, later + l.Name + " is the new leader"})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b caption) int { return int(a.at - b.at) })
	for i, c := range all {
		end, visible := p.End, 1
		if i+1 < len(all) {
			end, visible = all[i+1].at, 0
		}
		fmt.Fprintf(p, `<text class="says" x="%g" y="28" opacity="%d" %s>%s%s</text>`+"\n",
			animationWidth/2, visible, fixedWidth(c.text, eventText), html.EscapeString(c.text), p.showBetween(c.at, end))
	}
}

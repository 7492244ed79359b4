// Package slide lays out sequence diagrams and draws them as 16:9 slides.
//
// The protocols are stacked, with time running to the right, so that corresponding phases line up.
// Each broadcast occupies one column, with the request's label above the lifelines and the
// response's label below them. Because all text lies outside the band of lifelines, no arrow can
// cross it. If an episode does not fit, the layout first uses a smaller font, then omits detail,
// and finally continues on more slides.
package slide

import (
	"cmp"
	"fmt"
	"slices"

	"quorumlab/internal/sequence"
)

// A slide measures 13⅓ by 7½ inches, so font sizes mean the same as in presentation software.
const (
	width, height = 960, 540
	margin        = 20
	titleBottom   = 52

	minSize         = 12 // of any text, in points
	comfortableSize = 13 // below this size, omitting the client's write is the better choice
	maxSize         = 16
)

// Slide is one laid-out slide with one or two panels.
type Slide struct {
	Title  string
	Note   string // in the top right corner, such as "seed 1"
	Panels []*sequence.Panel

	size        float64 // of the labels
	stacked     bool    // whether each field of a label has a separate line
	left, right float64 // ends of the lifelines
	columns     map[*sequence.Column]extent
	points      map[*sequence.Point]extent
	legend      [][]legendItem // one row per element
}

// Layout returns the slides of a diagram. It pairs the runs in order, and returns nil if no run
// has anything to show.
func Layout(d sequence.Diagram) []*Slide {
	var selectors []sequence.Selector
	for _, run := range d.Runs {
		if s := sequence.NewSelector(run, d.From); s.Episode(sequence.Minimal) != nil {
			selectors = append(selectors, s)
		}
	}
	var slides []*Slide
	for pair := range slices.Chunk(selectors, 2) {
		group := layOut(pair, d)
		// Two large clusters do not fit above each other.
		if group == nil && len(pair) == 2 {
			group = slices.Concat(layOut(pair[:1], d), layOut(pair[1:], d))
		}
		slides = append(slides, group...)
	}
	return slides
}

// layOut returns the slides that show the given runs together, or nil if their lanes do not fit.
func layOut(selectors []sequence.Selector, d sequence.Diagram) []*Slide {
	var episodes []*sequence.Episode
	var slides []*Slide
	for detail := sequence.Everything; detail <= sequence.Minimal && slides == nil; detail++ {
		episodes = nil
		whole := &Slide{}
		for _, s := range selectors {
			e := s.Episode(detail)
			episodes = append(episodes, e)
			whole.Panels = append(whole.Panels, e.Panel(sequence.Page{}))
		}
		smallest := float64(minSize)
		if detail == sequence.Everything {
			smallest = comfortableSize
		}
		if whole.fit(smallest) {
			slides = []*Slide{whole}
		}
	}
	if slides == nil {
		slides = paginateBest(selectors)
	}
	for i, s := range slides {
		s.Title = cmp.Or(d.Title, sequence.Title(episodes))
		s.Note = fmt.Sprintf("seed %d", d.Seed)
		if len(slides) > 1 {
			s.Note += fmt.Sprintf(", slide %d of %d", i+1, len(slides))
		}
	}
	return slides
}

// paginateBest spreads the episodes over multiple slides, keeping as much detail as it can without
// needing more slides.
func paginateBest(selectors []sequence.Selector) (best []*Slide) {
	for detail := sequence.Minimal; detail >= sequence.Everything; detail-- {
		var episodes []*sequence.Episode
		for _, s := range selectors {
			episodes = append(episodes, s.Episode(detail))
		}
		if slides := paginate(episodes); slides != nil && (best == nil || len(slides) <= len(best)) {
			best = slides
		}
	}
	return best
}

// paginate fills each slide with as many columns of each episode as fit. It returns nil if even a
// single column does not fit.
func paginate(episodes []*sequence.Episode) (slides []*Slide) {
	previous := make([]*sequence.Page, len(episodes))
	for {
		var shown []int // indexes of the episodes that continue on this slide
		var choices [][]sequence.Page
		for i, e := range episodes {
			if pages := e.Pages(previous[i]); pages != nil {
				shown = append(shown, i)
				choices = append(choices, pages)
			}
		}
		if shown == nil {
			return slides
		}
		lengths := make([]int, len(shown))
		try := func() *Slide {
			s := &Slide{}
			for k, i := range shown {
				s.Panels = append(s.Panels, episodes[i].Panel(choices[k][lengths[k]]))
			}
			if !s.fit(minSize) {
				return nil
			}
			return s
		}
		best := try()
		if best == nil {
			return nil
		}
		for grown := true; grown; {
			grown = false
			for k := range shown {
				if lengths[k]+1 == len(choices[k]) {
					continue
				}
				lengths[k]++
				if s := try(); s != nil {
					best, grown = s, true
				} else {
					lengths[k]--
				}
			}
		}
		for k, i := range shown {
			previous[i] = &choices[k][lengths[k]]
		}
		slides = append(slides, best)
	}
}

package play

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/draw/figure"
	"quorumlab/internal/study"
	"quorumlab/internal/testing/testflags"
	"quorumlab/plots"
)

// notesOf returns all the notes that a figure shows.
func notesOf(f *plots.Figure) []string {
	notes := slices.Clone(f.Notes)
	for _, chart := range f.Charts {
		notes = append(notes, chart.Notes...)
		for _, curve := range chart.Curves {
			notes = append(notes, curve.Notes...)
		}
	}
	return notes
}

func TestStudyImagesHaveTheTextOfTheSlides(t *testing.T) {
	testflags.OnlySlow(t)
	var fileNames []string
	for _, r := range []study.Request{
		{Scenario: "leader-crash", Vary: []string{"latency=1ms,10ms,20ms"}, Set: []string{"servers=3"}, Measure: []string{"gap"}, Why: true},
		{Scenario: "steady", Vary: []string{"servers=3,5"}, Set: []string{"duration=1s"}, Measure: []string{"p50"}, Why: true},
		{Scenario: "steady", Vary: []string{"servers=3,5"}, Set: []string{"duration=1s", "reads=local"}, Measure: []string{"p50"}, Distribution: true},
	} {
		r.Seeds = 3
		progress, _ := pollStudy(t, r)
		question, err := r.Study()
		require.NoError(t, err)
		table, err := study.Run(t.Context(), question, 0, nil)
		require.NoError(t, err)
		slides := []*plots.Figure{figure.Draw(table, "")}
		for _, v := range table.Views() {
			slides = append(slides, figure.DrawView(table, v, ""))
		}
		images := progress.Results.Images
		require.Len(t, images, len(slides))
		for i, image := range images {
			assert.Equal(t, []string{slides[i].Title, slides[i].Finding, slides[i].Caption}, []string{image.Title, image.Finding, image.Caption})
			// The page draws every confidence band.
			wanted := slices.DeleteFunc(notesOf(slides[i]), func(note string) bool { return strings.Contains(note, "only one is shown") })
			assert.Subset(t, image.Notes, wanted)
			assert.NotContains(t, image.Finding+image.Caption+strings.Join(image.Notes, " "), "--")
			assert.NotContains(t, fileNames, image.Name)
			fileNames = append(fileNames, image.Name)
		}
		for _, s := range table.Breakdowns() {
			breakdown := figure.DrawBreakdown(s, "")
			assert.Subset(t, images[0].Notes, notesOf(breakdown))
			slides = append(slides, breakdown)
		}
		assert.Equal(t, r.Why, checkPartLabels(t, slides) > 0)
	}
}

// checkPartLabels checks that the page offers a label for each component in the slides, and counts them.
func checkPartLabels(t *testing.T, slides []*plots.Figure) (count int) {
	var labels []string
	for _, part := range offeredStudies().Parts {
		labels = append(labels, part.Label)
	}
	for _, slide := range slides {
		for _, chart := range slide.Charts {
			for _, curve := range chart.Curves {
				for _, part := range curve.Parts {
					assert.Contains(t, labels, part.Name)
					count++
				}
			}
		}
	}
	return count
}

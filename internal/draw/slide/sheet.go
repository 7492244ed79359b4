package slide

import (
	"gonum.org/v1/plot/vg"

	"quorumlab/internal/narrative/sequence"
)

// sheet specifies the pages of a diagram. Its lengths are in layout units, in which the fonts have the
// same sizes on every sheet.
type sheet struct {
	width, height float64
	scale         float64 // points per layout unit
	maxFont       float64 // for the labels
	heading       heading
	padding

	// The remaining fields are zero for a 16:9 slide.

	requested   size
	fitsContent bool // whether height is only a limit, and each page is cropped to its content
	logsBelow   bool // whether the logs are below the lifelines rather than at their ends

	// lastPages contains the page at whose end each episode stops. The zero page is the entire episode.
	lastPages map[*sequence.Episode]sequence.Page
}

// padding specifies the empty space on a page.
type padding struct {
	margin    float64 // on the left and on the right
	panelPad  float64 // above and below each panel
	legendPad float64 // above and below the legend, in total
}

var (
	slidePadding = padding{margin: margin, panelPad: 6, legendPad: 12}
	// pagePadding is tighter, because the document that contains a page provides the margins.
	pagePadding = padding{margin: 4, panelPad: 3, legendPad: 8}
)

var defaultSheet = sheet{width: width, height: height, scale: 1, maxFont: maxSize, heading: heading{bottom: titleBottom}, padding: slidePadding}

// isCustom reports whether the user chose the size.
func (z sheet) isCustom() bool { return z.requested != size{} }

func (z sheet) physicalSize() (width, height vg.Length) {
	return vg.Length(z.width * z.scale), vg.Length(z.height * z.scale)
}

// textWidth returns the distance between the margins.
func (z sheet) textWidth() float64 { return z.width - 2*z.margin }

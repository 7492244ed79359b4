package slide

import (
	"gonum.org/v1/plot/vg"

	"quorumlab/internal/narrative/sequence"
)

// sheet specifies the pages of a diagram. Its lengths are in layout units, in which the fonts have the
// same sizes on every sheet.
type sheet struct {
	width, height float64
	margin        float64 // on the left and on the right
	scale         float64 // points per layout unit
	maxFont       float64 // for the labels
	heading       heading

	// The remaining fields are zero for a 16:9 slide.

	requested   size
	fitsContent bool // whether height is only a limit, and each page is cropped to its content
	logsBelow   bool // whether the logs are below the lifelines rather than at their ends

	// lastPages contains the page at whose end each episode stops. The zero page is the entire episode.
	lastPages map[*sequence.Episode]sequence.Page
}

var defaultSheet = sheet{width: width, height: height, margin: margin, scale: 1, maxFont: maxSize, heading: heading{bottom: titleBottom}}

// isCustom reports whether the user chose the size.
func (z sheet) isCustom() bool { return z.requested != size{} }

func (z sheet) physicalSize() (width, height vg.Length) {
	return vg.Length(z.width * z.scale), vg.Length(z.height * z.scale)
}

// textWidth returns the distance between the margins.
func (z sheet) textWidth() float64 { return z.width - 2*z.margin }

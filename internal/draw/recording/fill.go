package recording

import "quorumlab/internal/measure/critical"

// Fill is the colour and pattern used to draw a latency component. It matches the fill used in
// study figures.
type Fill struct {
	Colour  string `json:"colour"`
	Pattern string `json:"pattern"` // "plain", "hatched" or "dotted"
}

// partColours duplicates the palette in package plots, which is too large to include in the
// WebAssembly build. A test checks that the two match.
var partColours = []string{"#88CCEE", "#DDCC77", "#117733", "#AA4499", "#44AA99", "#882255", "#999933", "#332288", "#CC6677"}

var partPatterns = []string{"plain", "hatched", "dotted"}

const grey = "#C8C8C8"

func fillOf(part critical.Part) Fill {
	series := part.Series()
	if series < 0 {
		return Fill{grey, partPatterns[0]}
	}
	return Fill{partColours[series%len(partColours)], partPatterns[series/len(partColours)%len(partPatterns)]}
}

// NamedFill is the name of a latency component together with its Fill.
type NamedFill struct {
	Name string `json:"name"`
	Fill
}

// AllFills returns the fill for each latency component, in the order used by bars and legends.
func AllFills() (all []NamedFill) {
	for _, part := range critical.Parts() {
		all = append(all, NamedFill{string(part), fillOf(part)})
	}
	return all
}

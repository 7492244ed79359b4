package canvas

import (
	"encoding/binary"
	"image"
	"image/color"
)

// colourUse records how often a colour occurs in an image, and its closest match in the palette.
type colourUse struct {
	colour uint32
	pixels int
	index  uint8 // index of the closest palette colour
	dist   int   // squared distance to the closest palette colour
}

// pixelRun is a sequence of consecutive pixels with the same colour.
type pixelRun struct{ colourUse, length int32 }

// paletted quantises an image to at most 256 colours. A figure uses only a few base colours, but
// anti-aliasing adds about a thousand more. We build the palette greedily, each time adding the
// colour with the largest error weighted by pixel count, so that the loss is not noticeable.
//
// The result reuses img's pixel buffer, so img must not be used afterwards.
func paletted(img *image.RGBA) *image.Paletted {
	colours, runs := scanColours(img.Pix)
	reduced := &image.Paletted{Pix: img.Pix[:len(img.Pix)/4], Stride: img.Rect.Dx(), Rect: img.Rect}
	for worst := &colours[0]; len(reduced.Palette) < 256 && worst.dist > 0; {
		next, index := worst.colour, uint8(len(reduced.Palette))
		reduced.Palette = append(reduced.Palette, color.RGBA{R: uint8(next), G: uint8(next >> 8), B: uint8(next >> 16), A: 0xff})
		highest := 0
		for i := range colours {
			each := &colours[i]
			if dist := distance(each.colour, next); dist < each.dist {
				each.dist, each.index = dist, index
			}
			if each.dist*each.pixels > highest {
				worst, highest = each, each.dist*each.pixels
			}
		}
	}
	rest := reduced.Pix
	clear(rest) // the background colour has index 0
	for _, s := range runs {
		if index := colours[s.colourUse].index; index != 0 {
			for i := range rest[:s.length] {
				rest[i] = index
			}
		}
		rest = rest[s.length:]
	}
	return reduced
}

// scanColours returns the distinct colours in an RGBA pixel buffer, and a run-length encoding of
// the pixels in row-major order.
func scanColours(pixels []byte) (colours []colourUse, runs []pixelRun) {
	known := make(map[uint32]int32, 2048)
	runs = make([]pixelRun, 0, len(pixels)/64) // enough for most figures
	for len(pixels) > 0 {
		colour := binary.LittleEndian.Uint32(pixels)
		rest := pixels[4:]
		for two := uint64(colour)<<32 | uint64(colour); len(rest) >= 8 && binary.LittleEndian.Uint64(rest) == two; {
			rest = rest[8:]
		}
		if len(rest) >= 4 && binary.LittleEndian.Uint32(rest) == colour {
			rest = rest[4:]
		}
		i, seen := known[colour]
		if !seen {
			i = int32(len(colours))
			known[colour] = i
			colours = append(colours, colourUse{colour: colour, dist: 1 << 20})
		}
		length := (len(pixels) - len(rest)) / 4
		colours[i].pixels += length
		runs = append(runs, pixelRun{i, int32(length)})
		pixels = rest
	}
	return colours, runs
}

// distance returns the squared Euclidean distance between two opaque RGB colours.
func distance(a, b uint32) int {
	red, green, blue := int(a&255)-int(b&255), int(a>>8&255)-int(b>>8&255), int(a>>16&255)-int(b>>16&255)
	return red*red + green*green + blue*blue
}

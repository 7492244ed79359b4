package plots

import (
	"encoding/binary"
	"image"
	"image/color"
)

// colourUse is a colour of a picture.
type colourUse struct {
	colour uint32
	pixels int
	index  uint8 // in the palette, of the nearest colour there
	dist   int   // the squared distance to that colour
}

// pixelRun is a row of pixels with the same colour.
type pixelRun struct{ colourUse, length int32 }

// paletted reduces a picture to at most 256 colours. The lines, marks and texts have fewer, but their smoothed
// edges have a thousand more. The palette gets the colour next that is furthest off, weighted by its pixels, so
// that no reader can see a difference.
//
// The result uses the memory of the picture, which is then destroyed.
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
	clear(rest) // the background has the first place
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

// scanColours returns the colours of a picture, and the pixels from left to right and top to bottom.
func scanColours(pixels []byte) (colours []colourUse, runs []pixelRun) {
	known := make(map[uint32]int32, 2048)
	runs = make([]pixelRun, 0, len(pixels)/64) // enough for most pictures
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

// distance returns the squared distance of two opaque colours.
func distance(a, b uint32) int {
	red, green, blue := int(a&255)-int(b&255), int(a>>8&255)-int(b>>8&255), int(a>>16&255)-int(b>>16&255)
	return red*red + green*green + blue*blue
}

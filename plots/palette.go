package plots

import (
	"encoding/binary"
	"image"
	"image/color"
)

// ink is a colour of a picture.
type ink struct {
	colour uint32
	pixels int
	place  uint8 // in the palette, of the nearest colour there
	off    int   // the squared distance to that colour
}

// stroke is a row of pixels with the same colour.
type stroke struct{ ink, length int32 }

// paletted reduces a picture to at most 256 colours. The lines, marks and texts have fewer, but their smoothed
// edges have a thousand more. The palette gets the colour next that is furthest off, weighted by its pixels, so
// that no reader can see a difference.
//
// The result uses the memory of the picture, which is then destroyed.
func paletted(picture *image.RGBA) *image.Paletted {
	inks, strokes := inksOf(picture.Pix)
	reduced := &image.Paletted{Pix: picture.Pix[:len(picture.Pix)/4], Stride: picture.Rect.Dx(), Rect: picture.Rect}
	for worst := &inks[0]; len(reduced.Palette) < 256 && worst.off > 0; {
		next, place := worst.colour, uint8(len(reduced.Palette))
		reduced.Palette = append(reduced.Palette, color.RGBA{R: uint8(next), G: uint8(next >> 8), B: uint8(next >> 16), A: 0xff})
		highest := 0
		for i := range inks {
			each := &inks[i]
			if off := distance(each.colour, next); off < each.off {
				each.off, each.place = off, place
			}
			if each.off*each.pixels > highest {
				worst, highest = each, each.off*each.pixels
			}
		}
	}
	rest := reduced.Pix
	clear(rest) // the background has the first place
	for _, s := range strokes {
		if place := inks[s.ink].place; place != 0 {
			for i := range rest[:s.length] {
				rest[i] = place
			}
		}
		rest = rest[s.length:]
	}
	return reduced
}

// inksOf returns the colours of a picture, and the pixels from left to right and top to bottom.
func inksOf(pixels []byte) (inks []ink, strokes []stroke) {
	known := make(map[uint32]int32, 2048)
	strokes = make([]stroke, 0, len(pixels)/64) // enough for most pictures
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
			i = int32(len(inks))
			known[colour] = i
			inks = append(inks, ink{colour: colour, off: 1 << 20})
		}
		length := (len(pixels) - len(rest)) / 4
		inks[i].pixels += length
		strokes = append(strokes, stroke{i, int32(length)})
		pixels = rest
	}
	return inks, strokes
}

// distance returns the squared distance of two opaque colours.
func distance(a, b uint32) int {
	red, green, blue := int(a&255)-int(b&255), int(a>>8&255)-int(b>>8&255), int(a>>16&255)-int(b>>16&255)
	return red*red + green*green + blue*blue
}

package canvas

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"unicode"

	xfont "golang.org/x/image/font"
	"golang.org/x/image/font/sfnt"
	"golang.org/x/image/math/fixed"
	"gonum.org/v1/plot/vg"
)

var installedFonts = newFontSet(fontDirectories, os.Stderr)

// A fontSet finds glyphs in the installed fonts. It reads no file until a glyph is requested.
type fontSet struct {
	files    func() []*fontFile
	warnings io.Writer

	mu     sync.Mutex
	glyphs map[glyphKey]*glyph // nil for a character that no font has
	warned bool
}

type glyphKey struct {
	character rune
	style     glyphStyle
}

// glyphStyle specifies the font to prefer if multiple fonts have a glyph.
type glyphStyle struct {
	bold   bool
	region string // the suffix of a font family's name, as in "Noto Sans CJK JP"
}

// regionOf guesses the language of a line, because many characters have different forms in Chinese,
// Japanese and Korean.
func regionOf(line string) string {
	for _, r := range line {
		switch {
		case unicode.In(r, unicode.Hiragana, unicode.Katakana):
			return "JP"
		case unicode.Is(unicode.Hangul, r):
			return "KR"
		}
	}
	return "SC"
}

func newFontSet(directories func() []string, warnings io.Writer) *fontSet {
	return &fontSet{
		files:    sync.OnceValue(func() []*fontFile { return listFonts(directories()) }),
		warnings: warnings,
		glyphs:   make(map[glyphKey]*glyph),
	}
}

// lookup returns the glyph for r. If there is none, it returns nil, and prints a warning the first
// time.
func (s *fontSet) lookup(r rune, style glyphStyle) *glyph {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := glyphKey{r, style}
	g, known := s.glyphs[key]
	if !known {
		g = s.search(r, style)
		s.glyphs[key] = g
	}
	if g == nil && !s.warned {
		s.warned = true
		advice := "use the SVG files"
		if unicode.In(r, cjkScripts...) {
			advice += ", or install a font such as Noto Sans CJK"
		}
		fmt.Fprintf(s.warnings, "quorumlab: found no usable font for %q, so PNG and PDF figures cannot show it; %s\n", r, advice)
	}
	return g
}

var (
	cjkScripts = []*unicode.RangeTable{unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Hangul, unicode.Bopomofo}

	// unshapedScripts can be drawn one character at a time, from left to right. Text in scripts such
	// as Arabic and Devanagari would look plausible, but be wrong.
	unshapedScripts = slices.Concat(cjkScripts, []*unicode.RangeTable{
		unicode.Common, unicode.Greek, unicode.Cyrillic, unicode.Armenian, unicode.Georgian, unicode.Ethiopic,
	})
)

func (s *fontSet) search(r rune, style glyphStyle) *glyph {
	if !unicode.In(r, unshapedScripts...) {
		return nil
	}
	files := slices.Clone(s.files())
	slices.SortStableFunc(files, func(a, b *fontFile) int {
		return cmp.Or(a.rank-b.rank, a.distanceFrom(style)-b.distanceFrom(style))
	})
	for _, file := range files {
		if g := file.lookup(r, style.region); g != nil {
			return g
		}
	}
	return nil
}

// fontDirectories returns the directories in which the operating system keeps fonts.
func fontDirectories() []string {
	var directories []string
	add := func(parent, child string) {
		if parent != "" {
			directories = append(directories, filepath.Join(parent, child))
		}
	}
	home, _ := os.UserHomeDir() // empty if unknown
	switch runtime.GOOS {
	case "js", "wasip1": // no installed fonts
	case "windows":
		add(os.Getenv("LOCALAPPDATA"), "Microsoft/Windows/Fonts")
		add(os.Getenv("SystemRoot"), "Fonts")
	case "darwin":
		for _, parent := range []string{home, "/", "/System"} {
			add(parent, "Library/Fonts")
		}
	default:
		add(os.Getenv("XDG_DATA_HOME"), "fonts")
		add(home, ".local/share/fonts")
		add(home, ".fonts")
		for _, parent := range filepath.SplitList(os.Getenv("XDG_DATA_DIRS") + ":/usr/local/share:/usr/share") {
			add(parent, "fonts")
		}
	}
	slices.Sort(directories)
	return slices.Compact(directories)
}

// preferredFonts lists the file name prefixes of the sans-serif CJK fonts that come with Linux,
// macOS and Windows. They match the built-in font, so we try them before any other font.
var preferredFonts = []string{
	"notosanscjk", "sourcehansans", "wqy-", "droidsansfallback", "nanumgothic", "ipag",
	"pingfang", "hiragino sans", "applesdgothic", "stheiti",
	"msyh", "msjh", "yugoth", "meiryo", "malgun",
}

// A fontFile is an installed font or font collection.
type fontFile struct {
	path  string
	name  string // in lower case, without the extension
	rank  int    // index in preferredFonts, or its length
	fonts func() []*sfnt.Font
}

// listFonts returns the font files in the given directories, skipping anything that is unreadable.
func listFonts(directories []string) (files []*fontFile) {
	for _, directory := range directories {
		_ = fs.WalkDir(os.DirFS(directory), ".", func(path string, entry fs.DirEntry, err error) error {
			if err == nil && isFontName(entry.Name()) {
				files = append(files, newFontFile(filepath.Join(directory, path)))
			}
			return nil
		})
	}
	return files
}

func isFontName(name string) bool {
	name = strings.ToLower(name)
	if strings.HasPrefix(name, "lastresort") {
		return false // this macOS font has a placeholder for every character
	}
	return slices.Contains([]string{".ttf", ".otf", ".ttc", ".otc"}, filepath.Ext(name))
}

func newFontFile(path string) *fontFile {
	f := &fontFile{path: path, name: strings.ToLower(strings.TrimSuffix(filepath.Base(path), filepath.Ext(path)))}
	f.rank = slices.IndexFunc(preferredFonts, func(prefix string) bool { return strings.HasPrefix(f.name, prefix) })
	if f.rank < 0 {
		f.rank = len(preferredFonts)
	}
	f.fonts = sync.OnceValue(f.parse)
	return f
}

// distanceFrom returns zero if the file's name suggests the requested weight, and a higher value
// for a worse match.
func (f *fontFile) distanceFrom(style glyphStyle) int {
	for _, variant := range []string{"thin", "light", "medium", "black", "heavy", "italic", "oblique"} {
		if strings.Contains(f.name, variant) {
			return 2
		}
	}
	isBold := strings.Contains(f.name, "bold") || strings.HasSuffix(f.name, "bd")
	if isBold != style.bold {
		return 1
	}
	return 0
}

// ReadAt implements io.ReaderAt. It opens the file for each call, because a machine may have more
// fonts than we could keep open or in memory.
func (f *fontFile) ReadAt(p []byte, offset int64) (int, error) {
	file, err := os.Open(f.path)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	return file.ReadAt(p, offset)
}

// parse returns the fonts in the file, omitting any that are corrupt or in an unsupported format.
func (f *fontFile) parse() (fonts []*sfnt.Font) {
	collection, err := sfnt.ParseCollectionReaderAt(f)
	if err != nil {
		return nil
	}
	for i := range collection.NumFonts() {
		if font, err := collection.Font(i); err == nil {
			fonts = append(fonts, font)
		}
	}
	if len(fonts) > 0 {
		return fonts
	}
	content, err := os.ReadFile(f.path)
	if err != nil {
		return nil
	}
	font, err := sfnt.Parse(extractFirstFont(content))
	if err != nil {
		return nil
	}
	return []*sfnt.Font{font}
}

// extractFirstFont copies the first font out of a collection, and aligns its tables to four bytes.
// Package sfnt requires this alignment, which the widely used WenQuanYi and Arphic collections do
// not have. It returns nil for invalid input. See "Organization of an OpenType Font" in the OpenType
// specification.
func extractFirstFont(collection []byte) []byte {
	const headerSize, recordSize = 12, 16
	order := binary.BigEndian
	section := func(offset, length uint32) []byte {
		if uint64(offset)+uint64(length) > uint64(len(collection)) {
			return nil
		}
		return collection[offset:][:length]
	}
	if !bytes.HasPrefix(section(0, headerSize+4), []byte("ttcf")) {
		return nil
	}
	start := order.Uint32(collection[headerSize:])
	header := section(start, headerSize)
	if header == nil {
		return nil
	}
	directory := section(start, headerSize+recordSize*uint32(order.Uint16(header[4:])))
	font := slices.Clone(directory)
	for record := headerSize; record < len(directory); record += recordSize {
		offset, length := record+8, record+12
		table := section(order.Uint32(directory[offset:]), order.Uint32(directory[length:]))
		tablesOverlap := len(font) > 2*len(collection)
		if table == nil || tablesOverlap {
			return nil
		}
		for len(font)%4 != 0 {
			font = append(font, 0)
		}
		order.PutUint32(font[offset:], uint32(len(font)))
		font = append(font, table...)
	}
	return font
}

// lookup returns the glyph for r, preferably from the font for the given region, or nil.
func (f *fontFile) lookup(r rune, region string) (first *glyph) {
	for _, font := range f.fonts() {
		g := loadGlyph(font, r)
		if g == nil {
			continue
		}
		if family, err := font.Name(nil, sfnt.NameIDFamily); err == nil && strings.HasSuffix(family, region) {
			return g
		}
		first = cmp.Or(first, g)
	}
	return first
}

// A glyph is the shape of a character, at a font size of glyphSize.
type glyph struct {
	segments sfnt.Segments
	advance  fixed.Int26_6
}

const glyphSize fixed.Int26_6 = 2048

// loadGlyph returns nil if the font has no outline for r, as is the case for bitmap fonts.
func loadGlyph(font *sfnt.Font, r rune) *glyph {
	index, err := font.GlyphIndex(nil, r)
	if err != nil || index == 0 {
		return nil
	}
	segments, err := font.LoadGlyph(nil, index, glyphSize, nil)
	isBlank := len(segments) == 0 && !unicode.IsSpace(r)
	if err != nil || isBlank {
		return nil
	}
	advance, err := font.GlyphAdvance(nil, index, glyphSize, xfont.HintingNone)
	if err != nil || advance <= 0 {
		return nil
	}
	return &glyph{segments, advance}
}

// outline returns the glyph's path at the given font size. The glyph is centred in the width that
// the layout has reserved, and is reduced if it would not fit.
func (g *glyph) outline(origin vg.Point, size, width vg.Length) (path vg.Path) {
	scale := min(size/vg.Length(glyphSize), width/vg.Length(g.advance))
	origin.X += (width - scale*vg.Length(g.advance)) / 2
	for _, segment := range g.segments {
		var p [3]vg.Point
		for i, point := range segment.Args {
			p[i] = origin.Add(vg.Point{X: vg.Length(point.X), Y: -vg.Length(point.Y)}.Scale(scale))
		}
		switch segment.Op {
		case sfnt.SegmentOpMoveTo:
			path.Move(p[0])
		case sfnt.SegmentOpLineTo:
			path.Line(p[0])
		case sfnt.SegmentOpQuadTo:
			path.QuadTo(p[0], p[1])
		case sfnt.SegmentOpCubeTo:
			path.CubeTo(p[0], p[1], p[2])
		}
	}
	return path
}

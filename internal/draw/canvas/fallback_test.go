package canvas

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// misalignedHeader starts a collection whose only font is at offset 17.
const misalignedHeader = "ttcf\x00\x01\x00\x00" + "\x00\x00\x00\x01" + "\x00\x00\x00\x11" + "\x00"

func TestMisalignedCollection(t *testing.T) {
	original := builtInFonts.Lookup(sans, 20).Face
	collection := bytes.NewBufferString(misalignedHeader)
	_, err := original.WriteSourceTo(nil, collection)
	require.NoError(t, err)
	font := collection.Bytes()[len(misalignedHeader):]
	for i := range binary.BigEndian.Uint16(font[4:]) {
		offset := font[12+16*i+8:]
		binary.BigEndian.PutUint32(offset, binary.BigEndian.Uint32(offset)+uint32(len(misalignedHeader)))
	}
	path := filepath.Join(t.TempDir(), "misaligned.ttc")
	require.NoError(t, os.WriteFile(path, collection.Bytes(), 0o644))

	got := newFontFile(path).lookup('g', "SC")
	require.NotNil(t, got)
	require.Equal(t, loadGlyph(original, 'g'), got)
}

func FuzzExtractFirstFont(f *testing.F) {
	const oneTable = misalignedHeader + "true\x00\x01......" + "name....\x00\x00\x00\x2d\x00\x00\x00\x02" + "ab"
	for length := range len(oneTable) + 1 {
		f.Add([]byte(oneTable[:length]))
	}
	f.Fuzz(func(t *testing.T, collection []byte) {
		font := extractFirstFont(collection)
		if font == nil {
			return
		}
		for i := range int(binary.BigEndian.Uint16(font[4:])) {
			record := font[12+16*i:]
			offset, length := binary.BigEndian.Uint32(record[8:]), binary.BigEndian.Uint32(record[12:])
			require.Zero(t, offset%4)
			require.True(t, bytes.Contains(collection, font[offset:][:length]))
		}
	})
}

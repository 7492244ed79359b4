package lab

import (
	"bytes"
	"compress/flate"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"io"
	"strings"
)

// encodeSeeds returns a short text for ascending seeds. It compresses their differences, which repeat
// in ranges and in shards.
func encodeSeeds(seeds []uint64) string {
	var differences []byte
	last := uint64(0)
	for _, seed := range seeds {
		differences, last = binary.AppendUvarint(differences, seed-last), seed
	}
	// These can't fail: the level is valid, and the writer is a buffer.
	var packed bytes.Buffer
	w, _ := flate.NewWriter(&packed, flate.DefaultCompression)
	_, _ = w.Write(differences)
	_ = w.Close()
	return base64.StdEncoding.EncodeToString(packed.Bytes())
}

var errNoSeeds = errors.New("not a list of seeds")

// decodeSeeds reverses encodeSeeds. An empty text has no seeds.
func decodeSeeds(text string) (seeds []uint64, err error) {
	if text == "" {
		return nil, nil
	}
	const maxBytes = 10 * maxSeeds // bytes
	unpacked := flate.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(text)))
	differences, err := io.ReadAll(io.LimitReader(unpacked, maxBytes))
	if err != nil || len(differences) == maxBytes {
		return nil, errNoSeeds
	}
	for last := uint64(0); len(differences) > 0; {
		d, n := binary.Uvarint(differences)
		if n <= 0 || len(seeds) > 0 && last+d <= last {
			return nil, errNoSeeds
		}
		last += d
		seeds, differences = append(seeds, last), differences[n:]
	}
	return seeds, nil
}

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

// encodeSeeds encodes a sorted list of seeds as a short string. It compresses the differences
// between consecutive seeds, which are highly repetitive in both ranges and shards.
func encodeSeeds(seeds []uint64) string {
	var differences []byte
	last := uint64(0)
	for _, seed := range seeds {
		differences, last = binary.AppendUvarint(differences, seed-last), seed
	}
	// None of these calls can fail, because the compression level is valid and the output is a
	// buffer.
	var packed bytes.Buffer
	w, _ := flate.NewWriter(&packed, flate.DefaultCompression)
	_, _ = w.Write(differences)
	_ = w.Close()
	return base64.StdEncoding.EncodeToString(packed.Bytes())
}

var errNoSeeds = errors.New("invalid list of seeds")

// decodeSeeds is the inverse of encodeSeeds. The empty string decodes to an empty list.
func decodeSeeds(text string) (seeds []uint64, err error) {
	if text == "" {
		return nil, nil
	}
	const maxBytes = 10 * maxSeeds // a varint takes at most 10 bytes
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

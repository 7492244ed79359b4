package records

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"sync"

	"github.com/klauspost/compress/snappy/xerial"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// Codec IDs, as stored in a batch's attributes. Zero means no compression.
const (
	codecGzip   = 1
	codecSnappy = 2
	codecLZ4    = 3
	codecZstd   = 4
)

// Codecs implements topics.Codec for all of Kafka's compression formats. The records in a batch are
// compressed together rather than individually.
type Codecs struct {
	// Reserve, if non-nil, is called with the number of bytes that Decompress is about to allocate.
	// By then, the memory from the previous call is no longer in use. Reserve may block. If it
	// returns an error, Decompress fails with that error.
	Reserve func(bytes int) error
}

// Creating a zstd encoder costs more than compressing a typical batch, so all goroutines share one
// encoder.
var zstdEncoder = sync.OnceValues(func() (*zstd.Encoder, error) {
	return zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true))
})

// Compress implements topics.Codec.
func (Codecs) Compress(codec int, records []byte) ([]byte, error) {
	var payload bytes.Buffer
	var w io.WriteCloser
	switch codec {
	case codecGzip:
		w = gzip.NewWriter(&payload)
	case codecSnappy:
		return xerial.Encode(nil, records), nil
	case codecLZ4:
		small := lz4.NewWriter(&payload)
		if err := small.Apply(lz4.BlockSizeOption(lz4.Block64Kb)); err != nil { // as in the Java client
			return nil, err
		}
		w = small
	case codecZstd:
		encoder, err := zstdEncoder()
		if err != nil {
			return nil, err
		}
		return encoder.EncodeAll(records, nil), nil
	default:
		return nil, errUnknownCodec
	}
	_, err := w.Write(records)
	err = errors.Join(err, w.Close())
	return payload.Bytes(), err
}

var errUnknownCodec = errors.New("their compression is unknown")

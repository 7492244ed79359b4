package records

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"io"
	"sync"

	"github.com/klauspost/compress/snappy/xerial"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

const (
	// maxDecompressedBytes limits the decompressed size of a batch. Without a limit, a small
	// compressed batch could exhaust memory.
	maxDecompressedBytes = 64 << 20
	// typicalRatio is a compression ratio that few batches exceed. It is used to estimate the
	// decompressed size.
	typicalRatio = 4
	// maxZstdWindow is the window size of zstd's highest compression level, which a producer may
	// declare even for a small batch. Allowing it costs no memory, because we decompress into a
	// single buffer.
	maxZstdWindow = 128 << 20
)

// Creating a zstd decoder costs more than decompressing a typical batch, so all goroutines share
// one decoder.
var zstdDecoder = sync.OnceValues(func() (*zstd.Decoder, error) {
	return zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxZstdWindow), zstd.WithDecodeAllCapLimit(true))
})

// Decompress implements topics.Codec. The true size of the records is unknown until they are
// decompressed, so it starts with an estimate and retries with a larger buffer if they do not fit.
func (c Codecs) Decompress(codec int, payload []byte) ([]byte, error) {
	for size := int(min(estimateLength(codec, payload), maxDecompressedBytes)); ; size = nextSize(size) {
		if c.Reserve != nil {
			if err := c.Reserve(size + decoderBytes(codec, payload)); err != nil {
				return nil, err
			}
		}
		records, err := decompress(codec, payload, size)
		if !isShortBuffer(err) {
			return records, err
		}
		if size == maxDecompressedBytes {
			return nil, errors.New("they have more than 64 MiB")
		}
	}
}

// nextSize returns the buffer size for the next attempt. Small buffers grow quickly to save time,
// and large buffers grow slowly to save memory.
func nextSize(size int) int {
	if size < 1<<20 {
		return 4 * (size + 1)
	}
	return min(2*size, maxDecompressedBytes)
}

// estimateLength returns the decompressed size declared in the payload, or an estimate if the
// payload does not declare it.
func estimateLength(codec int, payload []byte) uint64 {
	const trailer = 4 // ISIZE in RFC 1952
	if codec == codecGzip && len(payload) >= trailer {
		return uint64(binary.LittleEndian.Uint32(payload[len(payload)-trailer:]))
	}
	if codec == codecZstd {
		var header zstd.Header
		if err := header.Decode(payload); err == nil && header.HasFCS {
			return header.FrameContentSize
		}
	}
	return typicalRatio * uint64(len(payload))
}

// decoderBytes returns the approximate amount of memory that the decoder itself needs.
func decoderBytes(codec int, payload []byte) int {
	const atBlockSize = 5 // offset of the block size field in an LZ4 frame
	switch {
	case codec == codecGzip:
		return 48 << 10
	case codec == codecLZ4 && len(payload) > atBlockSize:
		code := payload[atBlockSize] >> 4 & 7
		block := 256 << (2 * code)
		return 2 * block // one compressed and one decompressed block
	}
	return 0
}

// decompress decompresses payload into a buffer of the given size, and fails if the result does not
// fit.
func decompress(codec int, payload []byte, size int) ([]byte, error) {
	switch codec {
	case codecGzip:
		r, err := gzip.NewReader(bytes.NewReader(payload))
		if err != nil {
			return nil, err
		}
		return readAtMost(r, size)
	case codecSnappy: // handles both the Java client's framing and plain Snappy
		return xerial.DecodeCapped(make([]byte, 0, size), payload)
	case codecLZ4:
		r := lz4.NewReader(bytes.NewReader(payload))
		defer r.Reset(nil) // returns its buffers to the library's pool
		return readAtMost(r, size)
	case codecZstd:
		return decompressZstd(payload, size)
	default:
		return nil, errUnknownCodec
	}
}

func decompressZstd(payload []byte, size int) ([]byte, error) {
	const maxBlock = 128 << 10
	decoder, err := zstdDecoder()
	if err != nil {
		return nil, err
	}
	records, err := decoder.DecodeAll(payload, make([]byte, 0, size))
	if err != nil && len(records)+2*maxBlock >= size { // the library may report a block that does not fit as corrupt
		return nil, io.ErrShortBuffer
	}
	return records, err
}

func isShortBuffer(err error) bool {
	return errors.Is(err, io.ErrShortBuffer) || errors.Is(err, xerial.ErrDstTooSmall) || errors.Is(err, zstd.ErrDecoderSizeExceeded)
}

// readAtMost reads r to the end, and fails with io.ErrShortBuffer if there are more than size
// bytes. We avoid io.ReadFull because it cannot distinguish a truncated payload from a complete
// payload that is shorter than the buffer.
func readAtMost(r io.Reader, size int) (b []byte, err error) {
	b = make([]byte, 0, size+1)
	for err == nil {
		var n int
		n, err = r.Read(b[len(b):cap(b)])
		b = b[:len(b)+n]
		if len(b) > size {
			return nil, io.ErrShortBuffer
		}
	}
	if err != io.EOF {
		return nil, err
	}
	return b, nil
}

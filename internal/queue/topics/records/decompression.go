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
	// maxDecompressedBytes limits the records of a batch after decompression. Without a limit, a small batch could
	// fill the memory.
	maxDecompressedBytes = 64 << 20
	// typicalRatio is by how much compression shrinks most batches at best.
	typicalRatio = 4
	// maxZstdWindow is the window of zstd's highest level, which a producer announces also for a short batch.
	// It costs no memory here, because the whole result is in one buffer.
	maxZstdWindow = 128 << 20
)

// A new decoder of zstd costs more than a usual batch, so all goroutines share one.
var zstdDecoder = sync.OnceValues(func() (*zstd.Decoder, error) {
	return zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxZstdWindow), zstd.WithDecodeAllCapLimit(true))
})

// Decompress implements topics.Codec. Only decompression tells the true length of the records, so it begins
// again with a larger buffer if they don't fit.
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

// nextSize lets a short buffer grow fast, to save time, and a long one slowly, to save memory.
func nextSize(size int) int {
	if size < 1<<20 {
		return 4 * (size + 1)
	}
	return min(2*size, maxDecompressedBytes)
}

// estimateLength returns the length of the records that a payload announces, or else a guess.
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

// decoderBytes returns about the memory that the decoder itself needs.
func decoderBytes(codec int, payload []byte) int {
	const atBlockSize = 5 // in the descriptor of an LZ4 frame
	switch {
	case codec == codecGzip:
		return 48 << 10
	case codec == codecLZ4 && len(payload) > atBlockSize:
		code := payload[atBlockSize] >> 4 & 7
		block := 256 << (2 * code)
		return 2 * block // before and after decompression
	}
	return 0
}

// decompress returns the records if they have at most so many bytes.
func decompress(codec int, payload []byte, size int) ([]byte, error) {
	switch codec {
	case codecGzip:
		r, err := gzip.NewReader(bytes.NewReader(payload))
		if err != nil {
			return nil, err
		}
		return readAtMost(r, size)
	case codecSnappy: // with the Java client's framing, or plain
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
	if err != nil && len(records)+2*maxBlock >= size { // the library may take a block without room for a damaged one
		return nil, io.ErrShortBuffer
	}
	return records, err
}

func isShortBuffer(err error) bool {
	return errors.Is(err, io.ErrShortBuffer) || errors.Is(err, xerial.ErrDstTooSmall) || errors.Is(err, zstd.ErrDecoderSizeExceeded)
}

// readAtMost reads everything, or fails with io.ErrShortBuffer. With io.ReadFull, a payload that ends too early
// would look like a short one.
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

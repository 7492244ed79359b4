package kafka_test

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/records"
	"quorumlab/internal/testing/testflags"
)

const codecGzip, codecZstd = 1, 4

func TestDecompressionReservesMemory(t *testing.T) {
	var text []byte
	for i := range 10_000 {
		text = fmt.Appendf(text, `{"sensor":%d,"status":"ok","value":0}`, i*i%1000)
	}
	check := func(codec int, payload, want []byte) {
		reserved := 0
		got, err := records.Codecs{Reserve: func(bytes int) error { reserved = bytes; return nil }}.Decompress(codec, payload)
		require.NoError(t, err, "codec %d", codec)
		require.True(t, bytes.Equal(want, got), "codec %d", codec)
		require.GreaterOrEqual(t, reserved, len(got))

		_, err = records.Codecs{Reserve: func(int) error { return io.ErrClosedPipe }}.Decompress(codec, payload)
		require.ErrorIs(t, err, io.ErrClosedPipe)
		_, err = records.Codecs{}.Decompress(codec, payload[:len(payload)-1])
		require.Error(t, err, "codec %d, without the last byte", codec)
	}
	stream, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	require.NoError(t, err)
	for length := 20; length <= len(text); length *= 3 {
		want := text[:length]
		for codec := codecGzip; codec <= codecZstd; codec++ {
			payload, err := records.Codecs{}.Compress(codec, want)
			require.NoError(t, err)
			check(codec, payload, want)
			if codec == codecGzip || codec == codecZstd { // concatenate two frames, so that the output exceeds the size that either frame declares
				check(codec, slices.Repeat(payload, 2), slices.Repeat(want, 2))
			}
		}
		var unannounced bytes.Buffer
		stream.Reset(&unannounced)
		_, err = stream.Write(want)
		require.NoError(t, err)
		require.NoError(t, stream.Flush())
		require.NoError(t, stream.Close())
		check(codecZstd, unannounced.Bytes(), want)
	}
}

// At level 22, the Java client declares a 128 MiB window for every batch (RFC 8878, section 3.1.1).
func TestZstdAcceptsLargeWindow(t *testing.T) {
	const magic, window, lastRawBlock = "\x28\xb5\x2f\xfd", "\x00\x88", "\x29\x00\x00"
	got, err := records.Codecs{}.Decompress(codecZstd, []byte(magic+window+lastRawBlock+"hello"))
	require.NoError(t, err)
	require.Equal(t, "hello", string(got))
}

func TestDecompressedSizeLimit(t *testing.T) {
	testflags.OnlyExhaustive(t)
	for codec := codecGzip; codec <= codecZstd; codec++ {
		for excess := range 2 {
			payload, err := records.Codecs{}.Compress(codec, make([]byte, 64<<20+excess))
			require.NoError(t, err)
			_, err = records.Codecs{}.Decompress(codec, payload)
			require.Equal(t, excess > 0, err != nil, "codec %d: %v", codec, err)
		}
	}
}

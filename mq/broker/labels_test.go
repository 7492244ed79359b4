package broker

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
	"quorumlab/node"
)

// A single server has no peer to compare its data with, so it must detect foreign files by
// itself. The test also tries each file without its label, as older releases write it.
func TestSingleServerRejectsForeignFiles(t *testing.T) {
	testflags.OnlySlow(t)
	for _, protocol := range Protocols() {
		own, foreign := t.TempDir(), t.TempDir()
		for _, dir := range []string{own, foreign} {
			s := startAlone(t, protocol, dir)
			awaitHistory(t, s)
			require.NoError(t, s.Stop())
		}
		for _, name := range []string{protocol + ".000001", voteFiles[protocol] + "-2", "history-1"} {
			file, err := os.ReadFile(filepath.Join(foreign, name))
			require.NoError(t, err)
			for _, content := range [][]byte{file, file[labelLength:]} {
				mixed := t.TempDir()
				require.NoError(t, os.CopyFS(mixed, os.DirFS(own)))
				require.NoError(t, os.WriteFile(filepath.Join(mixed, name), content, 0o600))
				require.ErrorContains(t, startAlone(t, protocol, mixed).Stop(), "from another cluster, server or backup: "+name+";")
			}
		}
	}
}

func TestServerStartsAfterMissingFileIsRestored(t *testing.T) {
	testflags.OnlySlow(t)
	dir := t.TempDir()
	for range 2 { // start twice, so that the first segment is the only file labelled with the first incarnation
		s := startAlone(t, "raft", dir)
		awaitHistory(t, s)
		responded := make(chan error)
		s.Do(mq.DescribeProducer{}, func(_ []byte, err error) { responded <- err })
		require.NoError(t, <-responded)
		require.NoError(t, s.Stop())
	}
	path, elsewhere := filepath.Join(dir, "raft.000001"), filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.Rename(path, elsewhere))
	require.ErrorContains(t, startAlone(t, "raft", dir).Stop(), "is lost")
	require.NoError(t, os.Rename(elsewhere, path))
	require.NoError(t, startAlone(t, "raft", dir).Stop())
}

func TestCorruptLabelIsRepaired(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := startAlone(t, "raft", dir)
	awaitHistory(t, s)
	require.NoError(t, s.Stop())
	path := filepath.Join(dir, "raft-vote-1")
	file, err := os.ReadFile(path)
	require.NoError(t, err)
	file[len(labelMagic)]++
	require.NoError(t, os.WriteFile(path, file, 0o600))

	s = startAlone(t, "raft", dir)
	var current incarnation
	s.host.Do(func(node.Handler) { current = s.member.incarnation })
	require.NoError(t, s.Stop())
	file, err = os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, current.label(), file[:labelLength])
}

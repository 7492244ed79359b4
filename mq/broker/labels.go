package broker

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"quorumlab/internal/wal"
	"quorumlab/node"
)

// A checksum proves that a file is intact, but not that it belongs with the other files in its
// directory. Each time a server starts, it therefore generates a random incarnation number and adds
// it to the identity files. The files that the process then creates begin with a label containing
// that number. A file with an unknown incarnation comes from another cluster or server, or was left
// behind when a backup was copied over the directory.
//
// Snapshot parts need no label, because the snapshot lists their checksums.

// incarnation identifies one execution of a server, from startup to exit.
type incarnation uint64

// unlabelled stands for every run of the server before upgrade.Release05, when files did not record
// which run wrote them.
const unlabelled incarnation = 0

// A label consists of labelMagic, the incarnation number, and a checksum of both.
const (
	labelMagic  = "QLAB"
	labelLength = len(labelMagic) + 8 + 4
)

func (i incarnation) label() []byte {
	b := binary.LittleEndian.AppendUint64([]byte(labelMagic), uint64(i))
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// cutLabel splits a file into its content and the label that identifies which run of the server
// wrote it. A corrupt label is returned as part of the content, so that package wal detects the
// corruption.
func cutLabel(file []byte) (writer incarnation, content []byte) {
	if len(file) < labelLength {
		return unlabelled, file
	}
	writer = incarnation(binary.LittleEndian.Uint64(file[len(labelMagic):]))
	content, ok := bytes.CutPrefix(file, writer.label())
	if !ok {
		return unlabelled, file
	}
	return writer, content
}

// hostDisk is the disk provided by package host, including the optional methods that package wal
// uses.
type hostDisk interface {
	node.Disk
	wal.Numbers
	ReadAt(name string, b []byte, offset int64) (int, error) // used only for snapshot parts
	HasRoom(bytes int64) bool
	UseCheckedLists()
	CheckedLists() bool
}

// labelledDisk prefixes files with a label that identifies which run of the server wrote them, and
// strips the label on reading, so that the consensus protocol never sees it.
type labelledDisk struct {
	hostDisk
	protocol string
	writer   incarnation // incarnation used to label new files
	appended string      // the file most recently appended to, which is known to exist
}

// needsLabel reports whether the named file is a log segment, snapshot, vote file or history file.
func (d *labelledDisk) needsLabel(name string) bool {
	switch strings.TrimRight(name, "0123456789") {
	case d.protocol + ".", d.protocol + "-snapshot", voteFiles[d.protocol] + "-":
		return true
	}
	return slices.Contains(historyFiles, name)
}

func (d *labelledDisk) Read(name string) ([]byte, error) {
	file, err := d.hostDisk.Read(name)
	_, content := cutLabel(file)
	return content, err
}

func (d *labelledDisk) Replace(name string, data []byte) error {
	if d.writer != unlabelled && d.needsLabel(name) {
		data = append(d.writer.label(), data...)
	}
	return d.hostDisk.Replace(name, data)
}

func (d *labelledDisk) Append(name string, data []byte) error {
	if name == d.appended {
		return d.hostDisk.Append(name, data)
	}
	files, err := d.List()
	if err != nil {
		return err
	}
	if !slices.Contains(files, name) {
		return d.Replace(name, data)
	}
	d.appended = name
	return d.hostDisk.Append(name, data)
}

func (d *labelledDisk) Truncate(name string, size int) error {
	content, err := d.Read(name)
	if err != nil || size >= len(content) {
		return err
	}
	return d.Replace(name, content[:size])
}

func (d *labelledDisk) Remove(name string) error {
	if name == d.appended {
		d.appended = ""
	}
	return d.hostDisk.Remove(name)
}

// checkLabels returns the incarnations, or runs of the server process, that wrote the files. It
// returns a foreignFilesError if any file was written by an incarnation that is not in known. If
// known is empty, all files are accepted.
func (d *labelledDisk) checkLabels(files []string, known []incarnation) (writers []incarnation, err error) {
	var foreign foreignFilesError
	for _, name := range files {
		if !d.needsLabel(name) {
			continue
		}
		file, err := d.hostDisk.Read(name)
		if err != nil {
			return nil, fmt.Errorf("file %s: %w", name, err)
		}
		switch writer, _ := cutLabel(file); {
		case len(known) == 0 || slices.Contains(known, writer):
			writers = append(writers, writer)
		// a file with neither a valid label nor a valid start is corrupt rather than foreign, and
		// will be repaired
		case writer != unlabelled || wal.BeginsIntact(file):
			foreign = append(foreign, name)
		}
	}
	if foreign != nil {
		return nil, foreign
	}
	slices.Sort(writers)
	return slices.Compact(writers), nil
}

// foreignFilesError lists files that do not belong in the server's directory.
type foreignFilesError []string

func (e foreignFilesError) Error() string {
	return "it contains files from another cluster, server or backup: " + strings.Join(e, ", ")
}

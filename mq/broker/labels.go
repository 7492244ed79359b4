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

// A checksum shows that a file is intact, but not that it belongs to the files beside it. So each start of a
// server draws a random number, its incarnation, and adds it to the identity files. Each file that the
// process then creates begins with a label that has this number. A file with an unknown incarnation is from
// another cluster or server, or was left over when a backup was copied into the folder.
//
// The parts of a snapshot need no label, because the snapshot lists their checksums.

// incarnation identifies one start of one server.
type incarnation uint64

// unlabelled stands for all incarnations before upgrade.Release05.
const unlabelled incarnation = 0

// A label has labelMagic, the incarnation, and a checksum of both.
const (
	labelMagic  = "QLAB"
	labelLength = len(labelMagic) + 8 + 4
)

func (i incarnation) label() []byte {
	b := binary.LittleEndian.AppendUint64([]byte(labelMagic), uint64(i))
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// cutLabel splits a file. A damaged label stays in the content, where package wal finds the damage.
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

// hostDisk is the disk of package host, with the methods that package wal looks for.
type hostDisk interface {
	node.Disk
	wal.Numbers
	ReadAt(name string, b []byte, offset int64) (int, error) // only for the parts of snapshots
	HasRoom(bytes int64) bool
	UseCheckedLists()
	CheckedLists() bool
}

// labelledDisk adds the labels, and hides them from the protocol.
type labelledDisk struct {
	hostDisk
	protocol string
	writer   incarnation // of new files
	appended string      // a file that is known to exist
}

// needsLabel reports whether a file is a segment of the log, the snapshot, the vote or the history.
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

// checkLabels returns the incarnations that have written the files. It returns a foreignFilesError if some
// are not among the known ones. If none are known, it has nothing to compare with.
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
		case writer != unlabelled || wal.BeginsIntact(file): // otherwise it is damaged, and will be repaired
			foreign = append(foreign, name)
		}
	}
	if foreign != nil {
		return nil, foreign
	}
	slices.Sort(writers)
	return slices.Compact(writers), nil
}

// foreignFilesError lists the files that don't belong to a folder.
type foreignFilesError []string

func (e foreignFilesError) Error() string {
	return "it has files from another cluster, server or backup: " + strings.Join(e, ", ")
}

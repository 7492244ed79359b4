package server

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"sync"

	"quorumlab/internal/server/upgrade"
	"quorumlab/internal/system/folder"
	"quorumlab/node"
)

// manifestFile describes a data folder.
const manifestFile = "quorumlab.json"

// The formats of a data folder: of its manifest, and of the files of the servers below.
const (
	firstFormat = 1 // releases 0.2 and 0.3
	// Format 2 adds the cluster's ID, and checksums of the manifest and in the lists of snapshots.
	// currentFormat adds the history, and the labels of files.
	currentFormat = 3
)

// Each format has the number of its level.
var _ = [1]int{upgrade.Current - currentFormat: 0}

// manifest is the content of manifestFile.
type manifest struct {
	Format   int       `json:"format"`
	Cluster  string    `json:"cluster"`      // the name of the cluster, the same on all servers
	ID       string    `json:"id,omitempty"` // of the cluster, once this server has worked in it
	Protocol string    `json:"protocol"`
	Servers  []node.ID `json:"servers"` // the first members, as far as this server knows
	// Joining means that this server is not a member yet.
	Joining bool `json:"joining,omitempty"`
	// Started means that the servers have created their folders.
	Started  bool   `json:"started,omitempty"`
	Checksum string `json:"checksum,omitempty"` // of the other fields
}

func (m manifest) checksum() string {
	fields := fmt.Appendln(nil, m.Format, m.Cluster, m.ID, m.Protocol, m.Servers, m.Joining, m.Started)
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE(fields))
}

// isIntact reports whether the fields are those that a server has written, as far as the format shows it.
func (m manifest) isIntact() bool {
	if m.Format == firstFormat && m.Checksum == "" {
		return m.Cluster != ""
	}
	return m.Checksum == m.checksum()
}

func (m manifest) write(dir string) error {
	m.Checksum = ""
	if m.Format > firstFormat {
		m.Checksum = m.checksum()
	}
	text, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return err
	}
	if err := folder.WriteFile(filepath.Join(dir, manifestFile), append(text, '\n')); err != nil {
		return fmt.Errorf("--dir: %w", err)
	}
	return nil
}

// dataDir is the folder of a running process. It implements upgrade.Folder for the replicas.
type dataDir struct {
	dir string

	mu       sync.Mutex
	manifest manifest
}

func (d *dataDir) read() manifest {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.manifest
}

// update changes the manifest durably, unless it stays the same.
func (d *dataDir) update(change func(*manifest)) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	changed := d.manifest
	change(&changed)
	if changed.checksum() == d.manifest.checksum() {
		return nil
	}
	if err := changed.write(d.dir); err != nil {
		return err
	}
	d.manifest = changed
	return nil
}

func (d *dataDir) Dir() string { return d.dir }

func (d *dataDir) ClusterID() string { return d.read().ID }

func (d *dataDir) Format() upgrade.Level { return upgrade.Level(d.read().Format) }

func (d *dataDir) Record(format upgrade.Level, clusterID string) error {
	return d.update(func(f *manifest) {
		f.Format = max(f.Format, int(format))
		if clusterID != "" {
			f.ID = clusterID
		}
	})
}

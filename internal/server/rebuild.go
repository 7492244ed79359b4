package server

import (
	"fmt"
	"os"
	"path/filepath"

	"quorumlab/internal/wal"
	"quorumlab/mq/broker"
	"quorumlab/node"
)

// A process that runs the whole cluster has no peer from which an operator could copy a lost
// manifest. Its servers' subdirectories contain the same information, so it rebuilds the manifest
// from them.

// manifestFromReplicas reconstructs the manifest from the servers' subdirectories. It fails unless
// a majority of them agree.
func (c *Config) manifestFromReplicas(m *members) (f manifest, ok bool) {
	if c.ID != 0 {
		return f, false
	}
	for _, protocol := range broker.Protocols() {
		counts := make(map[string]int)
		for _, id := range m.all {
			name, err := wal.ReadCopies(readOnlyDisk{dir: c.replicaDir(id)}, protocol+"-cluster")
			if err != nil {
				continue
			}
			cluster := string(name)
			counts[cluster]++
			if counts[cluster] > len(m.all)/2 {
				return manifest{Format: currentFormat, Cluster: cluster, Protocol: protocol, Servers: m.all, Started: true}, true
			}
		}
	}
	return f, false
}

// rebuildManifest recreates the manifest file if it is missing and can be reconstructed.
func (c *Config) rebuildManifest(m *members) error {
	path := filepath.Join(c.Dir, manifestFile)
	if len(c.find(manifestFile)) > 0 {
		return nil
	}
	f, ok := c.manifestFromReplicas(m)
	if !ok {
		return nil
	}
	c.Log.Error("the manifest file is missing; rebuilding it from the servers' directories", "file", path)
	return f.write(c.Dir)
}

// checkManifest returns an error if the manifest is corrupt or is inconsistent with the servers'
// subdirectories.
func (c *Config) checkManifest(found manifest, intact bool, m *members) error {
	path := filepath.Join(c.Dir, manifestFile)
	switch rebuilt, ok := c.manifestFromReplicas(m); {
	case !intact && ok:
		return fmt.Errorf("--dir: %s is corrupt; delete it, and it will be rebuilt at the next start", path)
	case !intact:
		return fmt.Errorf("--dir: %s is corrupt; copy it from another server's data directory, or restore a backup", path)
	case ok && !wal.SameCluster(found.Cluster, rebuilt.Cluster):
		return fmt.Errorf("--dir: %s belongs to a different cluster than the server directories next to it; restore the correct files, or delete it so that it is rebuilt at the next start", path)
	}
	return nil
}

// readOnlyDisk lets package wal read the files of a server that is not running. It implements only
// the Read method.
type readOnlyDisk struct {
	node.Disk
	dir string
}

func (d readOnlyDisk) Read(name string) ([]byte, error) {
	return os.ReadFile(filepath.Join(d.dir, name))
}

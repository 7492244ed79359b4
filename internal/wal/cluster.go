package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"strings"

	"quorumlab/node"
)

// ClusterError means that a disk or snapshot belongs to another cluster than the
// server. Volumes or addresses were probably mixed up.
type ClusterError struct {
	What   string // the disk or the snapshot
	Server string // name of the server's cluster
	Other  string // name of the other cluster; empty if it has none
}

func (e *ClusterError) Error() string {
	return fmt.Sprintf("%s belongs to cluster %q, this server to %q", e.What, e.Other, e.Server)
}

// OpenCluster checks that the disk belongs to the named cluster, and returns a
// *ClusterError if not. If no record of the log is known to be durable, the name may be
// missing: the log is new, or a crash has lost the name. OpenCluster then writes it. A
// cluster without a name writes none. If both copies of the name are damaged, the error
// is ErrCorrupt.
func (l *Log) OpenCluster(name string) error {
	file := l.name + "-cluster"
	found, err := l.OpenCopies(file)
	switch {
	case errors.Is(err, fs.ErrNotExist) && (name == "" || l.durable.records == 0 || l.lost):
		if name == "" {
			return nil
		}
		return l.ReplaceCopies(file, []byte(name))
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("name of the cluster: %w", err)
	case string(found) != name:
		return &ClusterError{What: "the disk", Server: name, Other: string(found)}
	}
	return nil
}

// CheckCluster does the same check without writing. Use it before a damaged log is
// rewritten, when OpenCluster would be too late.
func CheckCluster(disk node.Disk, log, cluster string) error {
	found, err := ReadCopies(disk, log+"-cluster")
	if IsDiskError(err) {
		return fmt.Errorf("name of the cluster: %w", err)
	}
	if err == nil && string(found) != cluster {
		return &ClusterError{What: "the disk", Server: cluster, Other: string(found)}
	}
	return nil
}

// SameCluster reports whether a snapshot with one name may be used in a cluster with the other.
//
// Release 0.2 named a cluster after its addresses, as in "1=a:7001,2=b:7001,3=c:7001", but each
// server resolved its own one first. So the names of two servers can differ in two hosts.
func SameCluster(a, b string) bool {
	as, bs := strings.Split(a, ","), strings.Split(b, ",")
	differing := 0
	for i := 0; i < len(as) && i < len(bs); i++ {
		if as[i] == bs[i] {
			continue
		}
		differing++
		if !resolves(as[i], bs[i]) && !resolves(bs[i], as[i]) {
			return false
		}
	}
	return len(as) == len(bs) && differing <= 2
}

// resolves reports whether a server that others know as typed can have listened on an address.
func resolves(advertised, listened string) bool {
	id, advertised, _ := strings.Cut(advertised, "=")
	listened, sameID := strings.CutPrefix(listened, id+"=")
	address, err := netip.ParseAddrPort(listened)
	if !sameID || err != nil || !strings.HasSuffix(advertised, fmt.Sprint(":", address.Port())) {
		return false
	}
	_, err = netip.ParseAddrPort(advertised)
	return err != nil || address.Addr().IsUnspecified()
}

package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"strings"

	"quorumlab/node"
)

// ClusterError reports that a disk or snapshot belongs to a different cluster than the server. The
// likely cause is a mix-up of volumes or addresses.
type ClusterError struct {
	What   string // describes the disk or snapshot
	Server string // name of the server's cluster
	Other  string // name of the cluster that the disk or snapshot belongs to; empty if that cluster is unnamed
}

func (e *ClusterError) Error() string {
	return fmt.Sprintf("%s belongs to cluster %q, but this server belongs to %q", e.What, e.Other, e.Server)
}

// OpenCluster checks that the disk belongs to the named cluster, and returns a *ClusterError if it
// does not. The stored name may legitimately be missing if the log has no durable records, because
// the log is new or a crash lost the name, or if the log was restarted after data loss. OpenCluster
// then writes the name, unless it is empty. If both stored copies of the name are corrupt, the
// error wraps ErrCorrupt.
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
		return fmt.Errorf("cluster name: %w", err)
	case string(found) != name:
		return &ClusterError{What: "the disk", Server: name, Other: string(found)}
	}
	return nil
}

// CheckCluster is like OpenCluster, but never writes to the disk. Call it before rewriting a
// corrupt log, because OpenCluster could only detect a mismatch afterwards.
func CheckCluster(disk node.Disk, log, cluster string) error {
	found, err := ReadCopies(disk, log+"-cluster")
	if IsDiskError(err) {
		return fmt.Errorf("cluster name: %w", err)
	}
	if err == nil && string(found) != cluster {
		return &ClusterError{What: "the disk", Server: cluster, Other: string(found)}
	}
	return nil
}

// SameCluster reports whether two cluster names identify the same cluster, so that a snapshot from
// one may be installed in the other.
//
// Release 0.2 derived the name from the cluster's addresses, as in "1=a:7001,2=b:7001,3=c:7001",
// but each server resolved its own address first. The names used by two servers of the same cluster
// can therefore differ in up to two addresses.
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

// resolves reports whether a server with the given advertised address could have been listening on
// the address listened. Both arguments have the form ID=HOST:PORT.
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

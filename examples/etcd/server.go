// Package etcd tests an unmodified etcd server with the official client.
package etcd

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"go.etcd.io/etcd/server/v3/embed"

	"quorumlab/programs"
)

// The ports that each member listens on.
const (
	clientPort = 2379
	peerPort   = 2380
)

// Main runs one etcd member.
func Main(m *programs.Machine) error {
	var members []string
	for i := range m.Servers() {
		members = append(members, fmt.Sprintf("S%d=http://%s", i+1, m.Endpoint(i+1, peerPort)))
	}
	forClients, forPeers := "http://"+m.Endpoint(m.Number(), clientPort), "http://"+m.Endpoint(m.Number(), peerPort)
	settings, err := json.Marshal(map[string]string{ // config file keys are the same in all etcd versions
		"name": m.Name(), "data-dir": filepath.Join(m.Folder(), "data"), "log-level": "error",
		"listen-client-urls": forClients, "advertise-client-urls": forClients,
		"listen-peer-urls": forPeers, "initial-advertise-peer-urls": forPeers,
		"initial-cluster": strings.Join(members, ","),
	})
	if err != nil {
		return err
	}
	file := filepath.Join(m.Folder(), "etcd.json")
	if err := os.WriteFile(file, settings, 0o644); err != nil {
		return err
	}
	c, err := embed.ConfigFromFile(file)
	if err != nil {
		return err
	}
	e, err := embed.StartEtcd(c)
	if err != nil {
		return err
	}
	select {
	case err = <-e.Err():
	case <-e.Server.StopNotify():
	}
	return fmt.Errorf("etcd has stopped: %v", err)
}

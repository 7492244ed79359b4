package management

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"time"

	"quorumlab/internal/server/roster"
	"quorumlab/internal/server/vhost"
)

// connections returns this process's AMQP connections, restricted to the request's virtual host if
// it has one.
func (r *request) connections() []roster.Connection {
	if r.Connections == nil {
		return nil
	}
	return slices.DeleteFunc(r.Connections(), func(c roster.Connection) bool { return !r.covers(c.Host) })
}

func connectionName(c roster.Connection) string { return fmt.Sprintf("%v -> %v", c.Client, c.Server) }

func (r *request) connectionObjects() (list []object) {
	for _, c := range r.connections() {
		host, port := splitAddress(c.Server)
		peerHost, peerPort := splitAddress(c.Client)
		properties := fromFields(c.Properties)
		o := object{
			"name": connectionName(c), "node": nodeName(r.cluster.ID), "vhost": string(c.Host), "user": c.User,
			"type": "network", "protocol": "AMQP 0-9-1", "state": "running", "ssl": c.TLS,
			"host": host, "port": port, "peer_host": peerHost, "peer_port": peerPort,
			"channels": uint64(c.Channels), "channel_max": c.MaxChannels, "frame_max": c.MaxFrame, "timeout": int(c.Heartbeat / time.Second),
			"connected_at": c.Began.UnixMilli(), "client_properties": properties,
		}
		if given, ok := properties["connection_name"]; ok {
			o["user_provided_name"] = given
		}
		list = append(list, o)
	}
	return list
}

func (r *request) listConnections() (any, error) { return r.list(r.connectionObjects()) }

func (r *request) closeConnection() (any, error) {
	if r.closeWhere(func(c roster.Connection) bool { return connectionName(c) == r.names[0] }) == 0 {
		return nil, errNotFound
	}
	return status(http.StatusNoContent), nil
}

func (r *request) closeConnectionsOfUser() (any, error) {
	r.closeWhere(func(c roster.Connection) bool { return c.User == r.names[0] })
	return status(http.StatusNoContent), nil
}

func (r *request) closeWhere(chosen func(roster.Connection) bool) (closed int) {
	for _, c := range r.connections() {
		if chosen(c) {
			c.Close(cmp.Or(r.http.Header.Get("X-Reason"), "Closed via management plugin"))
			closed++
		}
	}
	return closed
}

func (r *request) listConsumers() (any, error) {
	var list []object
	for _, c := range r.connections() {
		peerHost, peerPort := splitAddress(c.Client)
		for _, x := range c.Consumers {
			list = append(list, object{
				"consumer_tag": x.Tag, "ack_required": x.Acknowledges, "exclusive": x.Exclusive, "prefetch_count": uint64(x.Prefetch),
				"queue": object{"name": vhost.Name(x.Queue), "vhost": string(c.Host)},
				"channel_details": object{
					"name": fmt.Sprintf("%s (%d)", connectionName(c), x.Channel), "number": x.Channel, "connection_name": connectionName(c),
					"node": nodeName(r.cluster.ID), "user": c.User, "peer_host": peerHost, "peer_port": peerPort,
				},
			})
		}
	}
	return r.list(list)
}

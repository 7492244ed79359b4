package management

import (
	"fmt"
	"strings"

	"quorumlab/internal/server/vhost"
	"quorumlab/mq"
)

// queueMetrics lists the per-queue metrics. Where RabbitMQ's Prometheus plugin has an equivalent
// metric, we use the same name, so that existing alerts keep working.
var queueMetrics = []struct {
	name, help string
	value      func(mq.ListedQueue) uint64
}{
	{"rabbitmq_queue_messages", "Number of ready and unacknowledged messages.", func(q mq.ListedQueue) uint64 { return q.Ready + q.Leased }},
	{"rabbitmq_queue_messages_ready", "Number of messages ready for delivery.", func(q mq.ListedQueue) uint64 { return q.Ready }},
	{"rabbitmq_queue_messages_unacked", "Number of messages delivered but not yet acknowledged.", func(q mq.ListedQueue) uint64 { return q.Leased }},
	{"rabbitmq_queue_messages_ready_bytes", "Total size in bytes of the bodies of ready messages.", func(q mq.ListedQueue) uint64 { return q.ReadyBytes }},
	{"rabbitmq_queue_consumers", "Number of consumers across all servers.", func(q mq.ListedQueue) uint64 { return q.Subscriptions }},
	{"rabbitmq_queue_messages_published_total", "Total number of messages published to the queue.", func(q mq.ListedQueue) uint64 { return q.Published }},
	{"quorumlab_queue_delivered_total", "Total number of deliveries.", func(q mq.ListedQueue) uint64 { return q.Delivered }},
	{"quorumlab_queue_redelivered_total", "Total number of redeliveries.", func(q mq.ListedQueue) uint64 { return q.Redelivered }},
	{"quorumlab_queue_acknowledged_total", "Total number of acknowledged messages.", func(q mq.ListedQueue) uint64 { return q.Acknowledged }},
	{"quorumlab_queue_dead_lettered_total", "Total number of messages dead-lettered by the queue.", func(q mq.ListedQueue) uint64 { return q.DeadLettered }},
	{"quorumlab_queue_discarded_total", "Total number of messages discarded by the queue.", func(q mq.ListedQueue) uint64 { return q.Discarded }},
}

// exposition builds output in the Prometheus text format, version 0.0.4.
type exposition struct {
	strings.Builder
	name string // name of the current metric family
}

func (e *exposition) family(name, help string) *exposition {
	kind := "gauge"
	e.name = name
	if strings.HasSuffix(name, "_total") {
		kind = "counter"
	}
	fmt.Fprintf(e, "# HELP %s %s\n# TYPE %[1]s %[3]s\n", name, help, kind)
	return e
}

var escapeLabel = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace

// sample adds a sample to the current metric family. The labels are alternating names and values.
func (e *exposition) sample(value any, labels ...string) {
	var pairs []string
	for i := 0; i < len(labels); i += 2 {
		pairs = append(pairs, labels[i]+`="`+escapeLabel(strings.ToValidUTF8(labels[i+1], "\uFFFD"))+`"`)
	}
	if pairs == nil {
		fmt.Fprintf(e, "%s %d\n", e.name, value)
	} else {
		fmt.Fprintf(e, "%s{%s} %d\n", e.name, strings.Join(pairs, ","), value)
	}
}

func (r *request) metrics() (any, error) {
	e, c := new(exposition), r.cluster
	e.family("quorumlab_server_id", "ID of this server.").sample(c.ID)
	e.family("quorumlab_leader_id", "ID of the leader, or 0 if it is unknown.").sample(c.Leader)
	e.family("quorumlab_servers", "Number of servers in the cluster.").sample(len(c.Members))
	e.family("quorumlab_servers_running", "Number of servers that this server has heard from recently, including itself.").sample(len(c.Running))
	e.family("quorumlab_applied_index", "Index of the last log entry that this server has applied.").sample(c.Applied)
	e.family("quorumlab_publishers_blocked", "1 if publishers are blocked, otherwise 0.").sample(min(len(r.blocked), 1))
	for _, m := range queueMetrics {
		e.family(m.name, m.help)
		for _, q := range r.Queues {
			host, name := vhost.Split(q.Name)
			e.sample(m.value(q), "vhost", string(host), "queue", name)
		}
	}
	view, err := r.readTopics()
	topicMetrics(e, view)
	return metricsText(e.String()), err
}

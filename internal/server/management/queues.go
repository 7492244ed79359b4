package management

import (
	"cmp"
	"maps"
	"slices"

	client "github.com/rabbitmq/amqp091-go"

	"quorumlab/internal/server/vhost"
	"quorumlab/mq"
)

// queue is the JSON definition of a queue.
type queue struct {
	Name       name      `json:"name"`
	Host       name      `json:"vhost,omitempty"`
	Type       string    `json:"type,omitempty"` // some exports specify the type outside the arguments
	Durable    flag      `json:"durable"`
	AutoDelete flag      `json:"auto_delete"`
	Arguments  arguments `json:"arguments"`
}

func queueOf(q mq.ListedQueue) queue {
	host, plain := vhost.Split(q.Name)
	d := queue{Name: name(plain), Host: name(host), AutoDelete: flag(q.Options.AutoDelete)}
	d.Arguments, d.Durable = decodeArguments(q.Options.Arguments)
	d.Durable = d.Durable && q.Options.Owner == 0
	if d.Arguments[typeArgument] == nil {
		d.Arguments[typeArgument] = "classic"
	}
	return d
}

const typeArgument = "x-queue-type"

func (q queue) declare(ch *client.Channel) error {
	if q.Name == "" {
		return badRequest("name: a queue needs one")
	}
	all := client.Table{}
	if q.Type != "" {
		all[typeArgument] = q.Type
	}
	maps.Copy(all, q.Arguments)
	_, err := ch.QueueDeclare(string(q.Name), bool(q.Durable), bool(q.AutoDelete), false, false, all)
	return err
}

func (r *request) queueObject(q mq.ListedQueue) object {
	d := queueOf(q)
	o := totals(q)
	o["name"] = string(d.Name)
	o["vhost"] = string(d.Host)
	o["type"] = d.Arguments[typeArgument]
	o["state"] = "running"
	o["durable"] = d.Durable
	o["auto_delete"] = d.AutoDelete
	o["exclusive"] = q.Options.Owner != 0
	o["arguments"] = d.Arguments
	o["consumers"] = q.Subscriptions
	o["message_bytes_ready"] = q.ReadyBytes
	o["node"] = nodeName(r.cluster.ID)
	return o
}

// totals returns the combined message counts and statistics of the given queues.
func totals(queues ...mq.ListedQueue) object {
	var ready, leased, published, delivered, redelivered, acknowledged uint64
	for _, q := range queues {
		ready += q.Ready
		leased += q.Leased
		published += q.Published
		delivered += q.Delivered
		redelivered += q.Redelivered
		acknowledged += q.Acknowledged
	}
	return object{
		"messages": ready + leased, "messages_ready": ready, "messages_unacknowledged": leased,
		"message_stats": object{"publish": published, "deliver_get": delivered, "redeliver": redelivered, "ack": acknowledged},
	}
}

// queuesOf returns the queues in virtual host h, or all queues if h is empty.
func (s *state) queuesOf(h vhost.Host) (list []mq.ListedQueue) {
	for _, q := range s.Queues {
		if h == "" || h == hostOf(q.Name) {
			list = append(list, q)
		}
	}
	slices.SortStableFunc(list, func(a, b mq.ListedQueue) int { return cmp.Compare(hostOf(a.Name), hostOf(b.Name)) })
	return list
}

func hostOf(qualified string) vhost.Host {
	h, _ := vhost.Split(qualified)
	return h
}

func (r *request) listQueues() (any, error) {
	var list []object
	for _, q := range r.queuesOf(r.host) {
		list = append(list, r.queueObject(q))
	}
	return r.list(list)
}

// namedQueue returns the queue in the request path, or errNotFound if it does not exist.
func (r *request) namedQueue() (mq.ListedQueue, error) {
	q, ok := r.queue(r.host.Qualify(r.names[0]))
	if !ok {
		return q, errNotFound
	}
	return q, nil
}

func (r *request) getQueue() (any, error) {
	q, err := r.namedQueue()
	if err != nil {
		return nil, err
	}
	return r.first([]object{r.queueObject(q)})
}

// nameInPath validates and returns path variable i, for use as the name in a declaration.
func (r *request) nameInPath(i int) (name, error) {
	if len(r.names[i]) > mq.MaxNameBytes {
		return "", badRequest("a name may have %d bytes", mq.MaxNameBytes)
	}
	return name(r.names[i]), nil
}

func (r *request) declareQueue() (_ any, err error) {
	var q queue
	if err := r.decode(&q); err != nil {
		return nil, err
	}
	if q.Name, err = r.nameInPath(0); err != nil {
		return nil, err
	}
	_, missing := r.namedQueue()
	_, err = r.channel(q.declare)
	return declared(missing == nil), err
}

func (r *request) deleteQueue() (any, error) {
	if _, err := r.namedQueue(); err != nil {
		return nil, err
	}
	query := r.http.URL.Query()
	return r.channel(func(ch *client.Channel) error {
		_, err := ch.QueueDelete(r.names[0], query.Get("if-unused") == "true", query.Get("if-empty") == "true", false)
		return err
	})
}

func (r *request) purge() (any, error) {
	if _, err := r.namedQueue(); err != nil {
		return nil, err
	}
	return r.channel(func(ch *client.Channel) error {
		_, err := ch.QueuePurge(r.names[0], false)
		return err
	})
}

package servertest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"
	amqp "github.com/rabbitmq/amqp091-go"

	"quorumlab/mq"
	"quorumlab/mq/broker"
	"quorumlab/node"
)

// removedReason is part of the AMQP error that a removed server sends.
const removedReason = "removed from the cluster"

// connectUntilClosed connects an idle AMQP client, a busy AMQP client and an MQTT client to a
// server. Each client sends the reason for its disconnection on the returned channel.
func (o *operator) connectUntilClosed(m *machine) chan string {
	reasons := make(chan string, 3)
	for _, busy := range []bool{false, true} {
		_, client, channel, err := o.stayAt(m).connectAMQP()
		must(err)
		closed := client.NotifyClose(make(chan *amqp.Error, 1))
		go func() {
			for busy && err == nil {
				time.Sleep(100 * time.Millisecond)
				_, err = channel.QueueDeclarePassive(ordersQueue, true, false, false, false, nil)
			}
			reasons <- fmt.Sprint("AMQP: ", <-closed)
		}()
	}
	_, err := o.connectMQTT(m, func(d *paho.Disconnect) { reasons <- mqttReason(d.ReasonCode) })
	must(err)
	return reasons
}

func (o *operator) connectMQTT(m *machine, disconnected func(*paho.Disconnect)) (*paho.Connack, error) {
	socket, err := o.stayAt(m).dial(mqttPort)
	must(err)
	client := paho.NewClient(paho.ClientConfig{Conn: packets.NewThreadSafeConn(socket), OnServerDisconnect: disconnected})
	return client.Connect(socket.ctx, &paho.Connect{CleanStart: true})
}

func mqttReason(code byte) string {
	if code == packets.DisconnectServerMoved { // CONNACK uses the same code
		return "MQTT: " + removedReason
	}
	return fmt.Sprintf("MQTT: reason code %#x", code)
}

// checkCloseReasons checks that every client of a server that has just logged its removal is told
// about the removal.
func (o *operator) checkCloseReasons(reasons chan string) {
	timeout := time.After(time.Second / 2)
	for range cap(reasons) {
		select {
		case reason := <-reasons:
			if !strings.Contains(reason, removedReason) {
				o.fail("Server Explains", "the removed server closed a connection with %q", reason)
			}
		case <-timeout:
			o.fail("Server Explains", "the removed server did not tell all of its clients")
		}
	}
}

// checkRejectsClients checks that a removed server immediately rejects new clients, and does not
// list itself as a member.
func (o *operator) checkRejectsClients(m *machine) {
	start := now()
	_, _, _, err := o.at(m).connectAMQP()
	if err == nil {
		o.fail("Server Explains", "S%d was removed, but accepted an AMQP client", m.id)
	}
	response, err := o.connectMQTT(m, nil)
	if response == nil || response.ReasonCode != packets.ConnackServerMoved {
		o.fail("Server Explains", "S%d was removed, but responds to CONNECT with %v, %v", m.id, response, err)
	}
	if took := now() - start; took > time.Second {
		o.fail("Server Explains", "S%d was removed, but takes %v to reject two clients", m.id, took)
	}
	var status broker.Status
	m.do(func() { must(m.running.Queue().Inspect(func(_ *mq.Machine, s broker.Status) { status = s })) })
	if slices.Contains(slices.Concat(status.Members, status.Running), node.ID(m.id)) {
		o.fail("Server Explains", "S%d was removed, but its status is %+v", m.id, status)
	}
}

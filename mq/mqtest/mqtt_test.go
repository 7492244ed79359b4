package mqtest_test

import (
	"context"
	"net"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	paho5 "github.com/eclipse/paho.golang/paho"
	paho "github.com/eclipse/paho.mqtt.golang"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/mq/mqtest"
)

// subscribe runs billing as an MQTT 3.1.1 client.
func (s *billing) subscribe(ctx context.Context, b *mqtest.Broker, qos byte, clean bool) {
	retry(ctx, func() {
		ended := make(chan bool, 2)
		o := paho.NewClientOptions().AddBroker(b.URL).SetClientID("billing").SetCleanSession(clean).SetAutoReconnect(false).SetAutoAckDisabled(true)
		o.SetCustomOpenConnectionFn(func(*url.URL, paho.ClientOptions) (net.Conn, error) { return b.Dial("tcp", b.Addr) })
		o.SetConnectionLostHandler(func(paho.Client, error) { ended <- true })
		o.SetDefaultPublishHandler(func(_ paho.Client, m paho.Message) {
			if !s.handle(string(m.Payload()), m.Ack) {
				ended <- true
			}
		})
		c := paho.NewClient(o)
		if token := c.Connect(); token.Wait() && token.Error() == nil {
			c.Subscribe("orders/#", qos, nil)
			<-ended
			c.Disconnect(1000)
		}
	})
}

func TestMQTTConsumers(t *testing.T) {
	check := func(s *billing, qos byte, clean bool, fault func(*mqtest.Broker), want string) {
		t.Helper()
		expect(t, want, outcome(t, func(t testing.TB) {
			b := mqtest.MQTT(t)
			go s.subscribe(t.Context(), b, qos, clean)
			chargeOnce(t, b, s, fault)
		}))
	}
	for _, fault := range []func(*mqtest.Broker){
		drop(mqtest.Ack), drop(mqtest.Deliver), (*mqtest.Broker).Redeliver, (*mqtest.Broker).DropConnections, (*mqtest.Broker).Restart,
	} {
		check(&billing{}, 1, false, fault, "")
		check(&billing{crashes: 1}, 1, false, fault, "")
	}
	check(&billing{notIdempotent: true}, 1, false, drop(mqtest.Ack), "charged 2 times\n"+story+"17 published, delivered, acknowledgement lost, delivered again, acknowledged\n")
	check(&billing{notIdempotent: true}, 1, false, (*mqtest.Broker).Redeliver, "charged 2 times")
	check(&billing{notIdempotent: true}, 2, false, (*mqtest.Broker).Redeliver, "Redeliver had no effect")
	check(&billing{ackFirst: true, crashes: 1}, 1, false, noFault, "charged 0 times\n"+story+"17 published, delivered, acknowledged\n")
	check(&billing{}, 1, true, drop(mqtest.Deliver), "charged 0 times\n"+story+"17 published, delivery lost\n")
	check(&billing{}, 0, false, drop(mqtest.Deliver), "charged 0 times")
}

func TestMQTTWaitIdleReportsBacklogAndUnknownFilter(t *testing.T) {
	for name, want := range map[string]string{"orders/#": "messages remaining: 1", "order": `existing subscriptions: ["orders/#"]`} {
		expect(t, want, outcome(t, func(t testing.TB) {
			b := mqtest.MQTT(t)
			ctx, cancel := context.WithCancel(t.Context())
			go (&billing{crashes: 1}).subscribe(ctx, b, 1, false)
			b.WaitConsumers("orders/#", 1)
			cancel()
			b.Publish("orders/new", "17")
			b.WaitIdle(name)
		}))
	}
}

func TestMQTTPublishers(t *testing.T) {
	block := func(b *mqtest.Broker) {
		b.Block()
		time.AfterFunc(time.Second, b.Unblock)
	}
	for _, c := range []struct {
		qos    byte
		fault  func(*mqtest.Broker)
		stored int
		story  string
		waits  time.Duration
	}{
		{1, drop(mqtest.Publish), 0, "17 publish lost", 0},
		{1, drop(mqtest.Confirm), 1, "17 published, confirmation lost", 0},
		{1, (*mqtest.Broker).RefusePublish, 0, "17 published, rejected by the broker", 0},
		{2, (*mqtest.Broker).RefusePublish, 0, "17 published, rejected by the broker", 0},
		{2, block, 1, "17 published, confirmed", time.Second},
		{0, noFault, 1, "17 published without confirmation", 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := mqtest.MQTT(t)
			connect := func(id string) *paho5.Client {
				conn, err := b.Dial("tcp", b.Addr)
				require.NoError(t, err)
				client := paho5.NewClient(paho5.ClientConfig{Conn: conn})
				_, err = client.Connect(t.Context(), &paho5.Connect{ClientID: id, Properties: &paho5.ConnectProperties{SessionExpiryInterval: new(uint32(600))}})
				require.NoError(t, err)
				return client
			}
			away := connect("away")
			_, err := away.Subscribe(t.Context(), &paho5.Subscribe{Subscriptions: []paho5.SubscribeOptions{{Topic: "+/new", QoS: 1}}})
			require.NoError(t, err)
			require.NoError(t, away.Disconnect(&paho5.Disconnect{}))
			synctest.Wait() // lets the broker process the disconnection
			shop, began := connect("shop"), time.Now()
			c.fault(b)
			shop.Publish(t.Context(), &paho5.Publish{Topic: "orders/new", QoS: c.qos, Payload: []byte("17"), Properties: &paho5.PublishProperties{ContentType: "text"}})
			synctest.Wait()
			assert.GreaterOrEqual(t, time.Since(began), c.waits)
			assert.Len(t, b.Messages("orders/new"), c.stored, c.story)
			assert.Len(t, b.Messages("+/new"), c.stored)
			assert.Len(t, b.Messages("#"), c.stored)
			assert.Empty(t, b.Messages("other/new"))
			assert.Equal(t, c.story, b.Story())
		})
	}
}

func TestAdvanceMovesMQTTTimers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := mqtest.MQTT(t)
		connect := func(c *paho5.Connect, expiry uint32, topic string) *paho5.Client {
			conn, err := b.Dial("tcp", b.Addr)
			require.NoError(t, err)
			client := paho5.NewClient(paho5.ClientConfig{Conn: conn})
			c.Properties = &paho5.ConnectProperties{SessionExpiryInterval: &expiry}
			_, err = client.Connect(t.Context(), c)
			require.NoError(t, err)
			_, err = client.Subscribe(t.Context(), &paho5.Subscribe{Subscriptions: []paho5.SubscribeOptions{{Topic: topic, QoS: 1}}})
			require.NoError(t, err)
			return client
		}
		connect(&paho5.Connect{ClientID: "monitor"}, 7200, "gone")
		sensor := connect(&paho5.Connect{
			ClientID: "sensor", WillMessage: &paho5.WillMessage{Topic: "gone", QoS: 1, Payload: []byte("sensor")},
			WillProperties: &paho5.WillProperties{WillDelayInterval: new(uint32(60))},
		}, 600, "commands")
		_, err := sensor.Publish(t.Context(), &paho5.Publish{Topic: "state", QoS: 1, Retain: true, Payload: []byte("on"), Properties: &paho5.PublishProperties{MessageExpiry: new(uint32(600))}})
		require.NoError(t, err)
		b.DropConnections()
		b.Publish("commands", "off")

		b.Advance(59 * time.Second)
		assert.Empty(t, b.Bodies("gone"))
		time.Sleep(2 * time.Second) // elapsed time adds to the time skipped by Advance
		assert.Equal(t, []string{"sensor"}, b.Bodies("gone"))
		b.Restart()
		b.Advance(8 * time.Minute)
		assert.Equal(t, []string{"off"}, b.Bodies("commands"))
		connect(&paho5.Connect{ClientID: "early"}, 0, "state")
		b.WaitIdle("state")
		assert.Equal(t, 1, strings.Count(b.Story(), "delivered"))

		b.Advance(time.Minute)
		assert.Equal(t, []string{"sensor"}, b.Bodies("#"), "the sensor's session must have expired")
		connect(&paho5.Connect{ClientID: "late"}, 0, "state")
		b.WaitIdle("state")
		assert.Equal(t, 1, strings.Count(b.Story(), "delivered"), "the retained message must have expired")
	})
}

//go:build known

package libraries

import (
	"errors"
	"fmt"
	"testing"
	"time"

	mqtt "github.com/eclipse/paho.mqtt.golang"

	"quorumlab/programs/mqsim"
)

// A duplicate caused by the publisher looks like a new message to the subscriber, whereas a
// redelivery caused by the subscriber has the duplicate flag set.
func TestPahoPublisher(t *testing.T)  { testPaho(t, false) }
func TestPahoSubscriber(t *testing.T) { testPaho(t, true) }

// testPaho checks that each incarnation of the subscriber handles each QoS 2 message at most once.
func testPaho(t *testing.T, duplicate bool) {
	var twice error
	test(t, func() (func(string) error, error) {
		c, err := connectPaho(fmt.Sprint("producer", time.Now().UnixMilli()), nil) // start a new session after each restart
		return func(body string) error { return await(c.Publish("t", 2, false, body)) }, err
	}, func(work func()) error {
		handled := map[string]bool{}
		c, err := connectPaho("consumer", func(_ mqtt.Client, m mqtt.Message) {
			body := string(m.Payload())
			if handled[body] && m.Duplicate() == duplicate && twice == nil {
				twice = fmt.Errorf("%s was handled twice", body)
			}
			handled[body] = true
			work()
		})
		if err == nil {
			err = await(c.Subscribe("t", 2, nil))
		}
		if err != nil {
			return err
		}
		select {}
	}, func(mqsim.End) error { return twice })
}

func connectPaho(id string, handler mqtt.MessageHandler) (mqtt.Client, error) {
	c := mqtt.NewClient(mqtt.NewClientOptions().AddBroker("tcp://localhost:1883").SetClientID(id).SetCleanSession(false).
		SetKeepAlive(5 * time.Second).SetMaxReconnectInterval(2 * time.Second).SetDefaultPublishHandler(handler))
	return c, await(c.Connect())
}

func await(t mqtt.Token) error {
	if !t.WaitTimeout(30 * time.Second) {
		return errors.New("timed out waiting for the broker")
	}
	return t.Error()
}

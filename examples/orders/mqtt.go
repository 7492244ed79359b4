package main

import (
	"errors"
	"time"

	mqtt "github.com/eclipse/paho.mqtt.golang"
)

func mqttOptions(id string) *mqtt.ClientOptions {
	return mqtt.NewClientOptions().AddBroker("tcp://localhost:1883").SetClientID(id).SetKeepAlive(10 * time.Second).SetAutoReconnect(false)
}

func await(t mqtt.Token) error {
	if !t.WaitTimeout(20 * time.Second) {
		return errors.New("timed out waiting for the broker")
	}
	return t.Error()
}

func produceMQTT(relay func(publish func(id string) error) error) error {
	c, qos := mqtt.NewClient(mqttOptions("shop")), byte(1)
	defer c.Disconnect(0)
	if err := await(c.Connect()); err != nil {
		return err
	}
	if mistake == noConfirms {
		qos = 0
	}
	return relay(func(id string) error { return await(c.Publish("orders", qos, false, id)) })
}

func consumeMQTT(charge func(id string)) error {
	messages, lost := make(chan mqtt.Message, 1<<16), make(chan error, 1)
	options := mqttOptions("billing").SetCleanSession(false).SetAutoAckDisabled(mistake != ackFirst)
	// with auto-ack, the Ack is sent when this returns
	options.SetDefaultPublishHandler(func(_ mqtt.Client, m mqtt.Message) { messages <- m })
	options.SetConnectionLostHandler(func(_ mqtt.Client, err error) { lost <- err })
	if mistake == reconnectHangs { // the library reconnects, but does not resubscribe
		options.SetCleanSession(true).SetAutoReconnect(true).SetConnectionLostHandler(nil)
	}
	c := mqtt.NewClient(options)
	defer c.Disconnect(0)
	if err := await(c.Connect()); err != nil {
		return err
	}
	if err := await(c.Subscribe("orders", 1, nil)); err != nil {
		return err
	}
	for {
		select {
		case m := <-messages:
			charge(string(m.Payload()))
			m.Ack()
		case err := <-lost:
			return err
		}
	}
}

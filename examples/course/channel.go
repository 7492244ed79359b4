package main

import "fmt"

var orders = []string{"coffee", "tea", "cake"}

// runChannel connects a producer to a consumer with a Go channel.
func runChannel() {
	queue := make(chan string, 2) // buffers two messages

	go func() { // the producer
		for _, order := range orders {
			queue <- order // blocks while the queue is full
		}
		close(queue)
	}()

	for order := range queue { // the consumer
		fmt.Println("served", order)
	}
}

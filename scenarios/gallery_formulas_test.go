package scenarios_test

// This file contains the analytical models that the gallery's studies are compared against.

import (
	"math"
)

// binomialTail returns the probability that at least k of n independent events occur, each with
// probability p.
func binomialTail(n int, p float64, k int) float64 {
	sum, ways := 0.0, 1.0
	for i := range n + 1 {
		if i >= k {
			sum += ways * math.Pow(p, float64(i)) * math.Pow(1-p, float64(n-i))
		}
		ways *= float64(n-i) / float64(i+1)
	}
	return sum
}

// meanTimeInQueue returns the mean time from arrival to the end of service in an M/M/c queue, using
// the Erlang C formula. With one consumer, it reduces to 1/(μ-λ).
func meanTimeInQueue(consumers int, arrivalRate, serviceRate float64) float64 {
	c, load := float64(consumers), arrivalRate/serviceRate
	term, someIdle := 1.0, 0.0
	for k := range consumers {
		someIdle += term
		term *= load / float64(k+1)
	}
	allBusy := term * c / (c - load)
	waits := allBusy / (someIdle + allBusy)
	return waits/(c*serviceRate-arrivalRate) + 1/serviceRate
}

// erlangLoss returns the fraction of time for which all servers are busy under the given offered
// load, using the Erlang B formula. To model prefetching, each prefetch slot is treated as a server
// that is busy while its message is in transit.
func erlangLoss(servers int, load float64) float64 {
	busy := 1.0
	for n := 1; n <= servers; n++ {
		busy = load * busy / (float64(n) + load*busy)
	}
	return busy
}

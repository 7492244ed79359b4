package consistency

import "quorumlab/linearizability"

// Request is an operation that is checked without a state model, such as an echo or a request for a
// unique ID.
type Request struct {
	Operation
	Key           string
	Input, Answer string
}

// UniqueIDs checks that no two successful requests for the same key returned the same ID.
func UniqueIDs(h []Request) Report {
	first := make(map[[2]string]int)
	return checkAnswers(h, func(r *Report, i int) {
		o := &h[i]
		if before, twice := first[[2]string{o.Key, o.Answer}]; twice {
			r.add("duplicate", []int{before, i}, "The request %s and the request %s both received the ID %s%s.", h[before].origin(), o.origin(), o.Answer, inKey(o.Key))
		} else {
			first[[2]string{o.Key, o.Answer}] = i
		}
	})
}

// Echo checks that every successful request returned its own input.
func Echo(h []Request) Report {
	return checkAnswers(h, func(r *Report, i int) {
		if o := &h[i]; o.Answer != o.Input {
			r.add("wrong-echo", []int{i}, "The request %s sent %s, but received %s.", o.origin(), o.Input, o.Answer)
		}
	})
}

// checkAnswers calls check for each successful request. The verdict is unknown if no request
// succeeded.
func checkAnswers(h []Request, check func(r *Report, i int)) Report {
	r := Report{Verdict: linearizability.VerdictOK}
	answers := 0
	for i := range h {
		if h[i].ok() {
			answers++
			check(&r, i)
		}
	}
	r.Counts = []Count{{"answers", answers}}
	if answers == 0 {
		r.undecided("no operation received a response")
	}
	return r
}

package study

import (
	"regexp"
	"strconv"

	"quorumlab/internal/narrative/setup"
	"quorumlab/lab/queue"
)

var clientName = regexp.MustCompile(`\bC\d+\b`)

// withClientRoles replaces machine names such as C3 in a fault's description with the clients' roles.
// If the text distinguishes between clients, it keeps their names after the role.
func (t *Table) withClientRoles(text string) string {
	isOnlyMention := len(distinct(clientName.FindAllString(text, -1))) == 1
	return clientName.ReplaceAllStringFunc(text, func(client string) string {
		if isOnlyMention && !t.plan.study.Vary.namesClients() && !t.plan.study.By.namesClients() {
			return "a " + t.roleOfClients(client)
		}
		return t.roleOfClients(client) + " " + client
	})
}

// namesClients reports whether the labels of the variable's values contain client names.
func (v Variable) namesClients() bool {
	for _, one := range v.values {
		if clientName.MatchString(v.words(one)) {
			return true
		}
	}
	return false
}

// roleOfClients returns "consumer" or "publisher" if all the clients that text names have that role at
// every position, and "client" otherwise. It returns "" if text names no client.
func (t *Table) roleOfClients(text string) string {
	var nouns []string
	for _, name := range clientName.FindAllString(text, -1) {
		number, _ := strconv.Atoi(name[1:]) // zero or too large if invalid
		for _, at := range t.plan.positions {
			noun := "client"
			if roles := setup.ClientRoles(at.scenario); 1 <= number && number <= len(roles) {
				switch roles[number-1].(type) {
				case queue.Receiver, queue.Follower:
					noun = "consumer"
				case queue.Publisher:
					noun = "publisher"
				}
			}
			nouns = append(nouns, noun)
		}
	}
	switch nouns = distinct(nouns); len(nouns) {
	case 0:
		return ""
	case 1:
		return nouns[0]
	}
	return "client"
}

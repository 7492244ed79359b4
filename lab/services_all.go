package lab

// Catalogue lists the scenarios that every protocol can run, simple ones first.
func Catalogue() []Scenario {
	return append(append(keyValueScenarios(), rollingRestart(), swarm()), queueScenarios()...)
}

// unlisted lists scenarios that are not in the catalogue.
func unlisted() []Scenario { return append(Stories(), Playground(), Transactions()) }

// Services lists protocols with a scenario of their own: [Synod], which chooses a single value,
// and [InSync] and [MQTT], whose clients have their own messages.
func Services() []Protocol { return []Protocol{Synod, InSync, MQTT} }

// ServiceScenarios lists the scenarios of Services, in the same order.
func ServiceScenarios() []Scenario { return []Scenario{duels(), insyncSwarm(), mqttSwarm()} }

func unreplicated() []Protocol { return []Protocol{Alone, Backup} }

// Orders is a small, realistic service that does not depend on Quorumlab. The shop accepts orders
// over HTTP and publishes them to a broker. The billing service consumes the orders and charges for
// each exactly once. Both store their data in SQLite.
//
//	orders shop|billing amqp|mqtt|kafka [MISTAKE]
package main

import (
	"database/sql"
	"log"
	"net/http"
	"os"
	"time"

	_ "modernc.org/sqlite"
)

// The common mistakes that this program can demonstrate. They are explained in
// docs/tools/consumers.md.
const (
	ackFirst       = "ack-first"
	earlyCommit    = "early-commit"
	notIdempotent  = "not-idempotent"
	noConfirms     = "no-confirms"
	noOutbox       = "no-outbox"
	reconnectHangs = "reconnect-hangs"
	noSyncAtStart  = "no-sync-at-start"
)

// mistake is the mistake selected on the command line, or "" for correct behaviour.
var mistake string

// protocol contains the producer and consumer for a messaging protocol. Each function connects to
// the broker and runs until an error occurs.
type protocol struct {
	produce func(relay func(publish func(id string) error) error) error
	consume func(charge func(id string)) error
}

var protocols = map[string]protocol{"amqp": {produceAMQP, consumeAMQP}, "mqtt": {produceMQTT, consumeMQTT}, "kafka": {produceKafka, consumeKafka}}

func main() {
	roles := map[string]func(*sql.DB, protocol){"shop": shop, "billing": billing}
	arguments := append(os.Args[1:], "", "", "")
	role, p := roles[arguments[0]], protocols[arguments[1]]
	if mistake = arguments[2]; role == nil || p.produce == nil {
		log.Fatal("usage: orders shop|billing amqp|mqtt|kafka [MISTAKE]")
	}
	// Use synchronous(FULL), because with NORMAL a power failure could roll back the latest
	// transactions.
	db := must(sql.Open("sqlite", "orders.db?_pragma=journal_mode(WAL)&_pragma=synchronous(FULL)"))
	db.SetMaxOpenConns(1)
	if mistake != noSyncAtStart { // if the previous process died mid-sync, its rows are visible but not durable
		must(db.Exec("PRAGMA wal_checkpoint"))
	}
	role(db, p)
}

// shop serves POST /orders/ID. Its orders table acts as a transactional outbox, in which the
// published column records the orders that have reached the broker.
func shop(db *sql.DB, p protocol) {
	must(db.Exec("CREATE TABLE IF NOT EXISTS orders (id INTEGER PRIMARY KEY, published DEFAULT false)"))
	if mistake == noOutbox { // forget unpublished orders on restart, as an in-memory queue would
		must(db.Exec("UPDATE orders SET published = true"))
	}
	arrived := make(chan bool, 1)
	relay := func(publish func(id string) error) error {
		for {
			var id string
			if err := db.QueryRow("SELECT id FROM orders WHERE NOT published").Scan(&id); err == sql.ErrNoRows {
				<-arrived
			} else if err != nil {
				return err
			} else if err := publish(id); err != nil {
				return err
			} else {
				must(db.Exec("UPDATE orders SET published = true WHERE id = ?", id))
			}
		}
	}
	go forever(func() error { return p.produce(relay) })
	http.HandleFunc("POST /orders/{id}", func(_ http.ResponseWriter, r *http.Request) {
		must(db.Exec("INSERT OR IGNORE INTO orders (id) VALUES (?)", r.PathValue("id")))
		select {
		case arrived <- true:
		default:
		}
	})
	log.Fatal(http.ListenAndServe(":8080", nil))
}

func billing(db *sql.DB, p protocol) {
	must(db.Exec("CREATE TABLE IF NOT EXISTS charges (id INTEGER)"))
	insert := "INSERT INTO charges SELECT ?1 WHERE NOT EXISTS (SELECT 1 FROM charges WHERE id = ?1)"
	if mistake == notIdempotent {
		insert = "INSERT INTO charges VALUES (?1)"
	}
	forever(func() error { return p.consume(func(id string) { must(db.Exec(insert, id)) }) })
}

// forever calls work repeatedly, logging each error and pausing before the next attempt.
func forever(work func() error) {
	for ; ; time.Sleep(500 * time.Millisecond) {
		log.Print(work())
	}
}

// must returns value, or exits the program if err is non-nil.
func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

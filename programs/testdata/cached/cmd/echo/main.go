// Echo is a Maelstrom node.
package main

import (
	"encoding/json"
	"os"
)

const isBroken = false

type message struct {
	Src  string         `json:"src"`
	Dest string         `json:"dest"`
	Body map[string]any `json:"body"`
}

func main() {
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var m message
		if in.Decode(&m) != nil {
			return
		}
		body := map[string]any{"type": m.Body["type"].(string) + "_ok", "in_reply_to": m.Body["msg_id"]}
		if text, ok := m.Body["echo"].(string); ok {
			if isBroken {
				text += "?"
			}
			body["echo"] = text
		}
		out.Encode(message{m.Dest, m.Src, body})
	}
}

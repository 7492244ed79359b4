//go:build js && wasm

// Command wasm is the WebAssembly build of the player's engine. It runs in a web worker; see
// worker.js in package site.
package main

import (
	"syscall/js"

	"quorumlab/play"
)

func main() {
	var engine play.Engine
	js.Global().Set("answer", js.FuncOf(func(_ js.Value, arguments []js.Value) any {
		result, err := engine.Call(arguments[0].String(), []byte(arguments[1].String()))
		if err != nil {
			return map[string]any{"error": err.Error()}
		}
		return map[string]any{"result": string(result)}
	}))
	js.Global().Call("ready")
	select {}
}

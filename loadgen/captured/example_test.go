package captured_test

import (
	"fmt"
	"log"

	"spillway/loadgen/captured"
)

// The first line is a plain body; the second is a record from RabbitMQ's management API.
func ExampleRead() {
	const file = `{"order": 1}
{"routing_key": "order.created", "properties": {"type": "created"}, "payload": "{\"order\": 2}", "payload_encoding": "string"}
`
	messages, err := captured.Read([]byte(file))
	if err != nil {
		log.Fatal(err)
	}
	for _, m := range messages {
		fmt.Printf("line %d: %s\n", m.Line, m.Body)
		if m.Head != nil {
			fmt.Printf("  routing key %s, type %s\n", m.Head.RoutingKey, m.Head.Type)
		}
	}
	// Output:
	// line 1: {"order": 1}
	// line 2: {"order": 2}
	//   routing key order.created, type created
}

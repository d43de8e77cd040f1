// A program of another module, written against release 6a0c850c.
package main

import (
	"fmt"

	"spillway/loadgen/publish"
	"spillway/loadgen/template"
)

func main() {
	fmt.Println("step", publish.ScheduleStep)

	bad := publish.Bad{Kind: "nul-character", Share: 1}
	body, err := bad.Spoil([]byte(`{"sku":"tea","count":2}`))
	fmt.Printf("spoiled %s %v\n", body, err)

	hex, err := template.Parse("body", "{{uuid hex}}", template.Plain)
	if err != nil {
		panic(err)
	}
	fmt.Println("uuid", hex.Text(&template.Message{ID: "01a2ad33-5e10-7000-8f3c-5d000000031c", Seq: 3}))
}

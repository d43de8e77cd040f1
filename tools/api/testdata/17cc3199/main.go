// A program of another module, written against release 17cc3199.
package main

import (
	"fmt"

	"spillway/loadgen/publish"
	"spillway/loadgen/template"
)

func main() {
	padded, err := template.Parse("body", "{{seq 6}}", template.Plain)
	if err != nil {
		panic(err)
	}
	fmt.Println("padded", padded.Text(&template.Message{Seq: 42}))

	templates := publish.Templates{
		Factory:   &publish.Factory{Versions: 2, SpoilsOrders: true},
		ByVersion: []publish.Templates{{RoutingKey: padded}, {}},
	}
	fmt.Println("versions", len(templates.ByVersion), templates.SpoilsOrders)
}

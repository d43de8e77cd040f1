// A program of another module, written against release 5b187662.
package main

import (
	"fmt"
	"time"

	"spillway/loadgen/template"
	"spillway/profiles"
	"spillway/workers/service"
)

func main() {
	quota := service.NewQuota(2)
	fmt.Println("quota", quota.Accept(0), quota.Accept(0), quota.Accept(0), quota.Accept(time.Second))

	shares := service.Shares{Transient: 0.25, Permanent: 0.5, Class: "webhook"}
	fmt.Println("of a message", shares.OfMessage().Permanent, shares.OfMessage().Transient)
	fmt.Println("of a call", shares.OfCall().Permanent, shares.OfCall().Transient, shares.OfCall().Class)

	key, err := template.Parse("key", "mail.{{class}}", template.Plain)
	fmt.Println("routing key", key.Text(&template.Message{Class: "reset"}), err)

	source, err := profiles.Get("bulkhead")
	fmt.Println("profile", source.Name, err)
}

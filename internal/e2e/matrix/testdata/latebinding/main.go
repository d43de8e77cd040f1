// This program makes a service slow to bind its queue. It declares the queue that its first argument
// names, pauses, and then becomes the command in its other arguments.
package main

import (
	"log"
	"os"
	"syscall"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

func main() {
	conn, err := amqp.Dial(os.Getenv("AMQP_URL"))
	if err != nil {
		log.Fatal(err)
	}
	ch, err := conn.Channel()
	if err == nil {
		_, err = ch.QueueDeclare(os.Args[1], true, false, false, false, nil)
	}
	if err != nil {
		log.Fatal(err)
	}
	time.Sleep(2 * time.Second)
	log.Fatal(syscall.Exec(os.Args[2], os.Args[2:], os.Environ()))
}

package main

import (
	"context"
	"errors"
	"os"
	"strconv"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

const (
	idHeader = "message-id"
	// timer is the ack wait, session timeout and visibility timeout. The cells' drain.timeout is above it.
	timer = 3 * time.Second
	// autoCommitInterval is the default of librdkafka and of the Java client.
	autoCommitInterval = 5 * time.Second
	// prefetch is more than a drill sends, so that missing acks do not also stall the consumer.
	prefetch = 1000
)

var address, queue, parking = os.Getenv("ADDRESS"), os.Getenv("QUEUE"), os.Getenv("PARKING")

type delivery struct {
	id                 string
	body               []byte
	ack, park, requeue func() error
}

// brokers connect, and pass on one delivery at a time until the first error or until stopping ends.
var brokers = map[string]func(stopping context.Context, handle func(delivery) error) error{
	"rabbitmq": consumeRabbitMQ, "jetstream": consumeJetStream, "kafka": consumeKafka, "sqs": consumeSQS,
}

func consumeRabbitMQ(stopping context.Context, handle func(delivery) error) error {
	conn, err := amqp.Dial(address)
	if err != nil {
		return err
	}
	defer conn.Close()
	ch, err := conn.Channel()
	if err != nil {
		return err
	}
	defer ch.Close() // its response shows that the broker has the acks
	if err := ch.Qos(prefetch, 0, false); err != nil {
		return err
	}
	deliveries, err := ch.ConsumeWithContext(stopping, queue, "", behaviour == "auto-ack", false, false, false, nil)
	if err != nil {
		return err
	}
	var copies publisher
	for m := range deliveries {
		err := handle(delivery{
			id: m.MessageId, body: m.Body,
			ack:     func() error { return m.Ack(false) },
			requeue: func() error { return m.Nack(false, true) },
			park: func() error {
				return copies.publish("", parking, amqp.Publishing{MessageId: m.MessageId, Body: m.Body})
			},
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// publisher publishes to RabbitMQ with confirms, and reconnects if it has to.
type publisher struct{ ch *amqp.Channel }

func (p *publisher) announce(event, about string) error {
	return p.publish(os.Getenv("EVENTS"), "applied", amqp.Publishing{MessageId: event, CorrelationId: about})
}

func (p *publisher) publish(exchange, key string, m amqp.Publishing) error {
	if p.ch == nil || p.ch.IsClosed() {
		conn, err := amqp.Dial(address)
		if err != nil {
			return err
		}
		if p.ch, err = conn.Channel(); err != nil {
			return err
		}
		if err := p.ch.Confirm(false); err != nil {
			return err
		}
	}
	confirm, err := p.ch.PublishWithDeferredConfirm(exchange, key, false, false, m)
	if err == nil && !confirm.Wait() {
		return errors.New("the publish was not confirmed")
	}
	return err
}

func consumeJetStream(stopping context.Context, handle func(delivery) error) error {
	conn, err := nats.Connect(address)
	if err != nil {
		return err
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		return err
	}
	config := jetstream.ConsumerConfig{Durable: os.Getenv("GROUP"), FilterSubject: queue, AckWait: timer}
	consumer, err := js.CreateOrUpdateConsumer(stopping, os.Getenv("STREAM"), config)
	if err != nil {
		return err
	}
	messages, err := consumer.Messages(jetstream.PullMaxMessages(16))
	if err != nil {
		return err
	}
	defer context.AfterFunc(stopping, messages.Drain)()
	for {
		m, err := messages.Next()
		if err != nil {
			return err
		}
		err = handle(delivery{
			id: m.Headers().Get(idHeader), body: m.Data(), requeue: m.Nak,
			ack: func() error { return m.DoubleAck(context.Background()) },
			park: func() error {
				_, err := js.PublishMsg(context.Background(), &nats.Msg{Subject: parking, Header: m.Headers(), Data: m.Data()})
				return err
			},
		})
		if err != nil {
			return err
		}
	}
}

func consumeKafka(stopping context.Context, handle func(delivery) error) error {
	options := []kgo.Opt{
		kgo.SeedBrokers(address), kgo.ConsumeTopics(queue), kgo.ConsumerGroup(os.Getenv("GROUP")),
		kgo.SessionTimeout(timer), kgo.HeartbeatInterval(timer / 6), kgo.FetchMaxWait(time.Second),
		kgo.AutoCommitInterval(lag / 2), // so with auto-ack, each commit covers unfinished work
	}
	if user := os.Getenv("LOGIN"); user != "" {
		options = append(options, kgo.SASL(plain.Auth{User: user, Pass: os.Getenv("PASSWORD")}.AsMechanism()))
	}
	switch behaviour {
	case "auto-ack":
	case "auto-commit": // like librdkafka by default
		options = append(options, kgo.GreedyAutoCommit(), kgo.AutoCommitInterval(autoCommitInterval))
	case "commits-in-poll": // like the Java client by default
		options = append(options, kgo.DisableAutoCommit())
	default:
		options = append(options, kgo.AutoCommitMarks())
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.Close()
	committedAt := time.Now()
	commit := func() {
		logged(client.CommitUncommittedOffsets(context.Background()))
		committedAt = time.Now()
	}
	for stopping.Err() == nil {
		if behaviour == "commits-in-poll" && time.Since(committedAt) >= autoCommitInterval {
			commit()
		}
		polling, cancel := context.WithTimeout(stopping, time.Second)
		fetches := client.PollRecords(polling, 10)
		cancel()
		if err := fetches.Err(); err != nil && !errors.Is(err, context.DeadlineExceeded) && stopping.Err() == nil {
			return err
		}
		for _, r := range fetches.Records() {
			d := delivery{
				body: r.Value,
				ack: func() error {
					if behaviour == "acks-first" {
						return client.CommitRecords(context.Background(), r)
					}
					client.MarkCommitRecords(r)
					return nil
				},
				park: func() error {
					return client.ProduceSync(context.Background(), &kgo.Record{Topic: parking, Headers: r.Headers, Value: r.Value}).FirstErr()
				},
			}
			for _, h := range r.Headers {
				if h.Key == idHeader {
					d.id = string(h.Value)
				}
			}
			if err := handle(d); err != nil {
				return err
			}
		}
	}
	if behaviour == "commits-in-poll" {
		commit()
	}
	return nil
}

func consumeSQS(stopping context.Context, handle func(delivery) error) error {
	key := aws.Credentials{AccessKeyID: os.Getenv("LOGIN"), SecretAccessKey: os.Getenv("PASSWORD")}
	client := sqs.New(sqs.Options{
		Region: os.Getenv("REGION"), BaseEndpoint: &address,
		Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) { return key, nil }),
	})
	ctx := context.Background() // a cancelled receive would still hide its messages
	visibility := map[string]string{"VisibilityTimeout": strconv.Itoa(int(timer.Seconds()))}
	if _, err := client.SetQueueAttributes(ctx, &sqs.SetQueueAttributesInput{QueueUrl: &queue, Attributes: visibility}); err != nil {
		return err
	}
	for stopping.Err() == nil {
		batch, err := client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{
			QueueUrl: &queue, MaxNumberOfMessages: 10, WaitTimeSeconds: 1, MessageAttributeNames: []string{"All"},
		})
		if err != nil {
			return err
		}
		var done []types.DeleteMessageBatchRequestEntry // deleted together, since ElasticMQ is slow
		for _, m := range batch.Messages {
			err := handle(delivery{
				id: aws.ToString(m.MessageAttributes[idHeader].StringValue), body: []byte(aws.ToString(m.Body)),
				ack: func() error {
					if behaviour == "acks-first" {
						return failure(client.DeleteMessage(ctx, &sqs.DeleteMessageInput{QueueUrl: &queue, ReceiptHandle: m.ReceiptHandle}))
					}
					done = append(done, types.DeleteMessageBatchRequestEntry{Id: m.MessageId, ReceiptHandle: m.ReceiptHandle})
					return nil
				},
				requeue: func() error {
					return failure(client.ChangeMessageVisibility(ctx, &sqs.ChangeMessageVisibilityInput{QueueUrl: &queue, ReceiptHandle: m.ReceiptHandle}))
				},
				park: func() error {
					return failure(client.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: &parking, MessageBody: m.Body, MessageAttributes: m.MessageAttributes}))
				},
			})
			if err != nil {
				return err
			}
		}
		if len(done) > 0 { // what is not deleted comes again
			logged(failure(client.DeleteMessageBatch(ctx, &sqs.DeleteMessageBatchInput{QueueUrl: &queue, Entries: done})))
		}
	}
	return nil
}

func failure[T any](_ T, err error) error { return err }

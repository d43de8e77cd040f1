package main

import (
	"context"
	"errors"
	"os"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func consumeJetStream(ctx context.Context, handle handler) error {
	conn, err := nats.Connect(os.Getenv("ADDRESS"))
	if err != nil {
		return err
	}
	defer conn.Close()
	consumer, err := configure(ctx, conn)
	if err != nil {
		return err
	}
	messages, err := consumer.Messages(jetstream.PullMaxMessages(1))
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, messages.Drain)()
	for {
		m, err := messages.Next()
		if err != nil {
			return err
		}
		meta, err := m.Metadata()
		if err == nil {
			err = handle(m.Data(), meta.NumDelivered == 1, sleep)
		}
		switch {
		case errors.Is(err, errFailed):
			err = m.NakWithDelay(duration("DELAY"))
		case err == nil:
			err = m.Ack()
		}
		if err != nil {
			return err
		}
	}
}

// configure changes the stream and the consumer that the run has created.
func configure(ctx context.Context, conn *nats.Conn) (jetstream.Consumer, error) {
	js, err := jetstream.New(conn)
	if err != nil {
		return nil, err
	}
	stream, err := js.Stream(ctx, os.Getenv("STREAM"))
	if err != nil {
		return nil, err
	}
	consumer, err := stream.Consumer(ctx, os.Getenv("GROUP"))
	if err != nil {
		return nil, err
	}
	streamConfig := stream.CachedInfo().Config
	consumerConfig := consumer.CachedInfo().Config
	if err := errors.Join(overlay("STREAM_CONFIG", &streamConfig), overlay("CONSUMER_CONFIG", &consumerConfig)); err != nil {
		return nil, err
	}
	if _, err := js.UpdateStream(ctx, streamConfig); err != nil {
		return nil, err
	}
	return stream.UpdateConsumer(ctx, consumerConfig)
}

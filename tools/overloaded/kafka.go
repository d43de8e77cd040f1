package main

import (
	"context"
	"log"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

func consumeKafka(ctx context.Context, handle handler) error {
	const interval = 200 * time.Millisecond
	client, err := kgo.NewClient(
		kgo.SeedBrokers(os.Getenv("ADDRESS")), kgo.SASL(plain.Auth{User: os.Getenv("LOGIN"), Pass: os.Getenv("PASSWORD")}.AsMechanism()),
		kgo.ConsumeTopics(os.Getenv("QUEUE")), kgo.ConsumerGroup(os.Getenv("GROUP")), kgo.Balancers(kgo.RoundRobinBalancer()),
		kgo.HeartbeatInterval(interval), kgo.FetchMaxWait(interval), kgo.AutoCommitMarks(), kgo.AutoCommitInterval(interval),
	)
	if err != nil {
		return err
	}
	defer client.Close()
	stall := func() {
		sleep()
		if isSet("TRUNCATE") {
			truncate(ctx, kadm.NewClient(client))
		}
	}
	for ctx.Err() == nil {
		for _, r := range client.PollRecords(ctx, 1).Records() {
			if err := handle(r.Value, true, stall); err != nil {
				return err
			}
			client.MarkCommitRecords(r)
		}
	}
	return nil
}

// truncate deletes all records. The broker looks for expired ones only every five minutes.
func truncate(ctx context.Context, admin *kadm.Client) {
	ends, err := admin.ListEndOffsets(ctx, os.Getenv("QUEUE"))
	if err == nil {
		_, err = admin.DeleteRecords(ctx, ends.Offsets())
	}
	if err != nil {
		log.Print(err)
	}
}

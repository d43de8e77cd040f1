package kafka

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// metadataRequest returns a request for the named topics, or for all topics if there are no names.
func metadataRequest(names []string) *kmsg.MetadataRequest {
	request := kmsg.NewPtrMetadataRequest()
	for _, name := range names {
		one := kmsg.NewMetadataRequestTopic()
		one.Topic = &name
		request.Topics = append(request.Topics, one)
	}
	return request
}

// topicMetadata fetches topic metadata, bypassing franz-go's cache.
func topicMetadata(ctx context.Context, from kmsg.Requestor, names ...string) ([]kmsg.MetadataResponseTopic, error) {
	resp, err := metadataRequest(names).RequestWith(ctx, from)
	if err != nil {
		return nil, err
	}
	return resp.Topics, nil
}

// topicErrors joins the errors of all topics and partitions.
func topicErrors(all []kmsg.MetadataResponseTopic) (err error) {
	for _, topic := range all {
		err = errors.Join(err, kerr.ErrorForCode(topic.ErrorCode))
		for _, p := range topic.Partitions {
			err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	return err
}

// checkTopics returns nil if every topic exists and all its partitions are available.
func checkTopics(ctx context.Context, client *kgo.Client, names ...string) error {
	all, err := topicMetadata(ctx, client, names...)
	return errors.Join(err, topicErrors(all))
}

// checkTopicsOnAllBrokers is checkTopics on every broker that responds, since metadata propagates
// asynchronously.
func checkTopicsOnAllBrokers(ctx context.Context, client *kgo.Client, names ...string) error {
	err := checkTopics(ctx, client, names...)
	for _, b := range client.DiscoveredBrokers() {
		all, _ := topicMetadata(ctx, b, names...) // a broker that is down can be skipped: it catches up on the metadata before it serves again
		err = errors.Join(err, topicErrors(all))
	}
	return err
}

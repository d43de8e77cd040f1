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
		topic := kmsg.NewMetadataRequestTopic()
		topic.Topic = &name
		request.Topics = append(request.Topics, topic)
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
func topicErrors(topics []kmsg.MetadataResponseTopic) (err error) {
	for _, topic := range topics {
		err = errors.Join(err, kerr.ErrorForCode(topic.ErrorCode))
		for _, p := range topic.Partitions {
			err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	return err
}

// checkTopics returns nil if every topic exists and all its partitions are available.
func checkTopics(ctx context.Context, client *kgo.Client, names ...string) error {
	topics, err := topicMetadata(ctx, client, names...)
	return errors.Join(err, topicErrors(topics))
}

// checkTopicsOnAllBrokers is checkTopics on every broker that responds, since metadata propagates
// asynchronously.
func checkTopicsOnAllBrokers(ctx context.Context, client *kgo.Client, names ...string) error {
	err := checkTopics(ctx, client, names...)
	for _, b := range client.DiscoveredBrokers() {
		topics, _ := topicMetadata(ctx, b, names...) // a broker that is down can be skipped: it catches up on the metadata before it serves again
		err = errors.Join(err, topicErrors(topics))
	}
	return err
}

func (a *adminClient) listTopics(ctx context.Context) (topics []kmsg.MetadataResponseTopic, err error) {
	err = a.retry(ctx, func(c *adminConn) (err error) {
		topics, err = topicMetadata(ctx, c.Client)
		return apiError("list topics", err)
	})
	return topics, err
}

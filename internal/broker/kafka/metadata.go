package kafka

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// metadataRequest asks for topics; for all without a name.
func metadataRequest(names []string) *kmsg.MetadataRequest {
	request := kmsg.NewPtrMetadataRequest()
	for _, name := range names {
		one := kmsg.NewMetadataRequestTopic()
		one.Topic = &name
		request.Topics = append(request.Topics, one)
	}
	return request
}

// topics asks a broker for topics, and bypasses the client library's cache.
func topics(ctx context.Context, from kmsg.Requestor, names ...string) ([]kmsg.MetadataResponseTopic, error) {
	answer, err := metadataRequest(names).RequestWith(ctx, from)
	if err != nil {
		return nil, err
	}
	return answer.Topics, nil
}

// topicErrors returns nil when messages can go to all partitions of the topics.
func topicErrors(all []kmsg.MetadataResponseTopic) (err error) {
	for _, topic := range all {
		err = errors.Join(err, kerr.ErrorForCode(topic.ErrorCode))
		for _, p := range topic.Partitions {
			err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	return err
}

// exist returns nil when every topic is there, and messages can go to all its partitions.
func exist(ctx context.Context, client *kgo.Client, names ...string) error {
	all, err := topics(ctx, client, names...)
	return errors.Join(err, topicErrors(all))
}

// existEverywhere is exist at every broker that responds: each learns of a new topic in its own time.
func existEverywhere(ctx context.Context, client *kgo.Client, names ...string) error {
	err := exist(ctx, client, names...)
	for _, b := range client.DiscoveredBrokers() {
		all, _ := topics(ctx, b, names...) // one that is down reads the metadata log before it serves again
		err = errors.Join(err, topicErrors(all))
	}
	return err
}

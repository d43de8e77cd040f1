package auditor

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"spillway/internal/broker"
	"spillway/internal/sys/address"
)

// This file reads the queues of a run on Kafka. Each queue is a topic, whose consumers form a group of the same name.
// Kafka keeps a record after it is consumed, so a record is "in the queue" only if that group has not finished it. The
// group is a consumer group, which commits offsets, or a share group, which acks single records.

type partitionID struct {
	topic  string
	number int32
}

type recordID struct {
	topic     string
	partition int32
	offset    int64
}

// readTopics adds the unfinished records to the evidence, and leaves them in their topics. held, the number of
// messages that the broker has but does not deliver, is always 0 on Kafka.
func (ev evidence) readTopics(ctx context.Context, r Run) (held int64, err error) {
	options, err := kafkaOptions(r)
	if err != nil {
		return 0, err
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return 0, err
	}
	defer client.Close()
	startOffsets := map[string]map[int32]kgo.Offset{}
	endOffsets := map[partitionID]int64{}
	admin := kadm.NewClient(client)
	for _, queue := range r.Queues {
		topic := r.Scope + "." + queue
		ends, err := admin.ListEndOffsets(ctx, topic)
		if err == nil {
			err = ends.Error()
		}
		if err != nil {
			return 0, fmt.Errorf("topic %s: %w", topic, err)
		}
		startOffsets[topic] = map[int32]kgo.Offset{}
		for _, end := range ends[topic] {
			if end.Offset > 0 { // readUpTo would wait in vain for the last record of an empty partition
				startOffsets[topic][end.Partition] = kgo.NewOffset().AtStart()
				endOffsets[partitionID{topic, end.Partition}] = end.Offset
			}
		}
	}
	finished, err := finishedBy(ctx, admin, r, endOffsets)
	if err != nil {
		return 0, err
	}
	return 0, ev.readUpTo(ctx, r, append(options, kgo.ConsumePartitions(startOffsets)), endOffsets, finished)
}

// finishedBy returns the records that the queues' groups have finished. ends has the
// end offset of each partition. Not every queue has a group.
func finishedBy(ctx context.Context, admin *kadm.Client, r Run, ends map[partitionID]int64) (map[recordID]bool, error) {
	finished := map[recordID]bool{}
	for _, queue := range r.Queues {
		group := r.Scope + "." + queue
		shared, err := withRetry(ctx, func() (kadm.ShareOffsets, error) {
			response, err := admin.DescribeShareGroupOffsets(ctx, group)
			described := response[group]
			return described.Offsets, cmp.Or(err, described.Err, described.Offsets.Error())
		})
		// A permanent error without any offsets is taken to mean that there is no share group.
		mayHaveShareGroup := len(shared) > 0 || kerr.IsRetriable(err)
		if err != nil && mayHaveShareGroup {
			return nil, fmt.Errorf("share group of %s: %w", queue, err)
		}
		if len(shared) > 0 { // otherwise the queue has no share group, but may have a consumer group
			shared.Each(func(o kadm.ShareOffset) { markShareFinished(finished, o, ends[partitionID{o.Topic, o.Partition}]) })
			continue
		}
		commits, err := withRetry(ctx, func() (kadm.OffsetResponses, error) {
			response, err := admin.FetchOffsets(ctx, group)
			return response, cmp.Or(err, response.Error())
		})
		if err != nil {
			return nil, fmt.Errorf("group of %s: %w", queue, err)
		}
		// A consumer group has finished all records before its committed offset. The built-in workers list in the
		// commit's metadata the later ones that they have finished out of order.
		for topic, partitions := range commits {
			for number, commit := range partitions {
				for offset := range commit.At {
					finished[recordID{topic, number, offset}] = true
				}
				for _, offset := range finishedAfter(commit.At, commit.Metadata) {
					finished[recordID{topic, number, offset}] = true
				}
			}
		}
	}
	return finished, nil
}

// retryInterval is the wait after a retriable error.
const retryInterval = 50 * time.Millisecond

// withRetry repeats a request while it fails with a retriable error. For example, a cluster that
// has just started has no group coordinator yet.
func withRetry[T any](ctx context.Context, request func() (T, error)) (T, error) {
	for {
		response, err := request()
		if !kerr.IsRetriable(err) || !broker.Wait(ctx, retryInterval) {
			return response, err
		}
	}
}

// markShareFinished marks the records of a partition that a share group has finished: those before its start offset.
func markShareFinished(finished map[recordID]bool, o kadm.ShareOffset, end int64) {
	firstUnfinished := o.StartOffset
	if o.Lag == 0 { // a group that has finished all records still reports an older start offset
		firstUnfinished = end
	}
	for offset := range firstUnfinished {
		finished[recordID{o.Topic, o.Partition, offset}] = true
	}
}

// finishedAfter returns the offsets beyond the committed one that a commit's metadata lists as finished. Each word
// "N+M" stands for N unfinished records followed by M finished ones, and other words are ignored. From offset 10,
// "7 1+2 3+1" gives 11, 12 and 16.
func finishedAfter(offset int64, metadata string) (offsets []int64) {
	for _, word := range strings.Fields(metadata) {
		gap, length, pair := strings.Cut(word, "+")
		if !pair {
			continue
		}
		skip, _ := strconv.ParseInt(gap, 10, 64)
		n, _ := strconv.ParseInt(length, 10, 64)
		for offset += skip; n > 0; n-- {
			offsets = append(offsets, offset)
			offset++
		}
	}
	return offsets
}

// readUpTo adds the unfinished records of each partition to the evidence. It deletes a partition from endOffsets once
// it has read the last record, which is the one before the end offset.
func (ev evidence) readUpTo(ctx context.Context, r Run, options []kgo.Opt, endOffsets map[partitionID]int64, finished map[recordID]bool) error {
	if len(endOffsets) == 0 {
		return nil
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.Close()
	for len(endOffsets) > 0 {
		fetched := client.PollFetches(ctx)
		if err := fetched.Err(); err != nil {
			return err
		}
		fetched.EachRecord(func(m *kgo.Record) {
			partition := partitionID{m.Topic, m.Partition}
			if m.Offset >= endOffsets[partition]-1 {
				delete(endOffsets, partition)
			}
			if !finished[recordID{m.Topic, m.Partition, m.Offset}] {
				ev.readFromTopic(r, m)
			}
		})
	}
	return nil
}

// readFromTopic records the queue in which a Kafka record was found, if it is a message of the run.
func (ev evidence) readFromTopic(r Run, m *kgo.Record) {
	headers := map[string]string{}
	for _, h := range m.Headers {
		headers[h.Key] = string(h.Value)
	}
	i := slices.IndexFunc(r.Queues, func(queue string) bool { return m.Topic == r.Scope+"."+queue })
	seq, err := strconv.ParseInt(headers["x-seq"], 10, 64)
	if i >= 0 && err == nil && headers["x-run"] == r.ID {
		ev.foundIn(r, r.Queues[i], seq)
	}
}

var (
	errKafkaAddress = errors.New("invalid Kafka address")
	errKafkaHost    = errors.New("the cluster advertises a host that is neither in the address nor allowed")
)

// kafkaOptions returns the client options. The client dials only hosts that the run names.
func kafkaOptions(r Run) ([]kgo.Opt, error) {
	uri, err := url.Parse(r.Kafka)
	if err != nil {
		return nil, errKafkaAddress // url.Parse's error would quote the password
	}
	if uri.Port() == "" {
		uri.Host = net.JoinHostPort(uri.Hostname(), "9092")
	}
	options := []kgo.Opt{kgo.SeedBrokers(uri.Host), kgo.ClientID("spillway auditor"), kgo.DisableClientMetrics(), kgo.Dialer(
		func(ctx context.Context, network, to string) (net.Conn, error) {
			host, _, err := net.SplitHostPort(to)
			if err != nil {
				return nil, err
			}
			bothAreLoopback := address.IsLoopback(host) && address.IsLoopback(uri.Hostname())
			isAllowed := host == uri.Hostname() || slices.Contains(r.AllowHosts, host) || bothAreLoopback
			if !isAllowed {
				return nil, fmt.Errorf("%w: %s", errKafkaHost, host)
			}
			if r.TLS != nil {
				return (&tls.Dialer{Config: r.TLS}).DialContext(ctx, network, to)
			}
			return new(net.Dialer).DialContext(ctx, network, to)
		})}
	password, _ := uri.User.Password()
	switch user := uri.User.Username(); {
	case user == "":
	case uri.Query().Get("sasl") == "scram-sha-256":
		options = append(options, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha256Mechanism()))
	case uri.Query().Get("sasl") == "scram-sha-512":
		options = append(options, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()))
	default:
		options = append(options, kgo.SASL(plain.Auth{User: user, Pass: password}.AsMechanism()))
	}
	return options, nil
}

package auditor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/ratelimit"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"spillway/internal/input/textfile"
)

var errBadAddress = errors.New("invalid SQS address")

// visibilityTimeout is how long a received message stays hidden, in seconds.
const visibilityTimeout = 120

// readSQS records the messages in SQS queues, and then makes them visible again. If confirmed
// messages are missing, it also returns how many SQS holds without delivering them yet. That count
// can lag by a minute, so readSQS reads the queues again and again until it is 0 or countsLag has
// passed.
func (ev evidence) readSQS(ctx context.Context, r Run) (held int64, err error) {
	return ev.readSQSWithLag(ctx, r, countsLag)
}

// readSQSWithLag is readSQS for a server whose counts are at most lag old.
func (ev evidence) readSQSWithLag(ctx context.Context, r Run, lag time.Duration) (held int64, err error) {
	client, err := connectSQS(r)
	if err != nil {
		return 0, err
	}
	for countsFreshAt := time.Now().Add(lag); ; {
		lastPass := time.Now().After(countsFreshAt)
		if held, err = ev.readAllSQS(ctx, r, client); err != nil || held == 0 || lastPass {
			return held, err
		}
	}
}

const (
	// countsLag is the maximum age of SQS's approximate counts, with a margin.
	countsLag = 70 * time.Second
	// sqsAttempts is the SDK's maximum number of attempts for a throttled request.
	sqsAttempts = 10
	// maxSQSBatch is the most messages that SQS allows in one request.
	maxSQSBatch = 10
)

// readAllSQS reads each queue once, which takes a second or more.
func (ev evidence) readAllSQS(ctx context.Context, r Run, client *sqs.Client) (held int64, err error) {
	listed, err := client.ListQueues(ctx, &sqs.ListQueuesInput{QueueNamePrefix: aws.String(r.Scope + "_")})
	if err != nil {
		return 0, err
	}
	for _, queueURL := range listed.QueueUrls {
		// A URL ends with "<scope>_<name>", and then ".fifo" for a FIFO queue.
		name := strings.TrimSuffix(queueURL[strings.LastIndex(queueURL, "_")+1:], ".fifo")
		i := slices.IndexFunc(r.Queues, func(queue string) bool {
			if queue == r.Parking {
				return name == "parking"
			}
			return name == strings.ReplaceAll(queue, ".", "-")
		})
		if i < 0 {
			continue
		}
		undelivered, err := ev.readSQSQueue(ctx, r, client, queueURL, r.Queues[i])
		if err != nil {
			return 0, fmt.Errorf("queue %s: %w", name, err)
		}
		held += undelivered
	}
	if len(ev.missingMessages()) == 0 {
		return 0, nil
	}
	return held, nil
}

// connectSQS returns a client that is configured from the run only, not from the environment.
func connectSQS(r Run) (*sqs.Client, error) {
	uri, err := url.Parse(strings.TrimPrefix(r.SQS, "sqs+"))
	if err != nil {
		return nil, errBadAddress // url.Parse's error would quote the secret
	}
	region := uri.Query().Get("region")
	if parts := strings.Split(uri.Hostname(), "."); region == "" && len(parts) > 3 && parts[0] == "sqs" {
		region = parts[1] // as in sqs.eu-west-1.amazonaws.com
	}
	o := sqs.Options{
		BaseEndpoint: aws.String(uri.Scheme + "://" + uri.Host), Region: cmp.Or(region, "us-east-1"),
		Retryer: retry.NewStandard(func(o *retry.StandardOptions) {
			o.MaxAttempts = sqsAttempts
			o.MaxBackoff = time.Second
			o.RateLimiter = ratelimit.None
		}),
		HTTPClient: &http.Client{Transport: &http.Transport{TLSClientConfig: r.TLS},
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }},
	}
	key, err := sqsKey(uri.User, r.CredentialsFile)
	if key.AccessKeyID != "" {
		o.Credentials = aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) { return key, nil })
	}
	return sqs.New(o), err
}

// maxKeyFile is the maximum size of a credentials file, in bytes.
const maxKeyFile = 64 << 10

var errBadKeyFile = errors.New("the credentials file cannot be read")

// sqsKey returns the key from the credentials file or, without one, from the address.
func sqsKey(user *url.Userinfo, path string) (aws.Credentials, error) {
	if path == "" {
		secret, _ := user.Password()
		return aws.Credentials{AccessKeyID: user.Username(), SecretAccessKey: secret}, nil
	}
	type key struct{ AccessKeyID, SecretAccessKey, SessionToken string }
	var file struct { // the key is at the top level, or under "Credentials"
		key
		Credentials *key
	}
	data, err := textfile.ReadFile(path, maxKeyFile)
	if err != nil || textfile.JSON(data, &file) != nil {
		return aws.Credentials{}, errBadKeyFile // the JSON error may quote the secret
	}
	if file.Credentials != nil {
		file.key = *file.Credentials
	}
	return aws.Credentials{AccessKeyID: file.AccessKeyID, SecretAccessKey: file.SecretAccessKey, SessionToken: file.SessionToken}, nil
}

// readSQSQueue records the messages of one queue, receiving until a one-second poll is empty, and then
// makes them visible again. It returns how many more messages SQS counts than it delivered.
func (ev evidence) readSQSQueue(ctx context.Context, r Run, client *sqs.Client, queueURL, queue string) (remaining int64, err error) {
	var receipts []*string
	for {
		got, err := client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{
			QueueUrl: &queueURL, MaxNumberOfMessages: maxSQSBatch, WaitTimeSeconds: 1, VisibilityTimeout: visibilityTimeout, MessageAttributeNames: []string{"headers"},
		})
		if err != nil {
			return 0, err
		}
		if len(got.Messages) == 0 {
			break
		}
		for _, m := range got.Messages {
			receipts = append(receipts, m.ReceiptHandle)
			headers := map[string]string{}
			if text := m.MessageAttributes["headers"].StringValue; text == nil || json.Unmarshal([]byte(*text), &headers) != nil {
				continue
			}
			if seq, err := strconv.ParseInt(headers["x-seq"], 10, 64); err == nil && headers["x-run"] == r.ID {
				ev.foundIn(r, queue, seq)
			}
		}
	}
	state, err := client.GetQueueAttributes(ctx,
		&sqs.GetQueueAttributesInput{QueueUrl: &queueURL, AttributeNames: []types.QueueAttributeName{types.QueueAttributeNameAll}})
	if err != nil {
		return 0, err
	}
	for _, name := range []string{"ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible", "ApproximateNumberOfMessagesDelayed"} {
		n, _ := strconv.ParseInt(state.Attributes[name], 10, 64)
		remaining += n
	}
	for batch := range slices.Chunk(receipts, maxSQSBatch) { // a visibility timeout of 0 releases the messages
		entries := make([]types.ChangeMessageVisibilityBatchRequestEntry, len(batch))
		for i, receipt := range batch {
			entries[i] = types.ChangeMessageVisibilityBatchRequestEntry{Id: aws.String(strconv.Itoa(i)), ReceiptHandle: receipt}
		}
		if _, err := client.ChangeMessageVisibilityBatch(ctx, &sqs.ChangeMessageVisibilityBatchInput{QueueUrl: &queueURL, Entries: entries}); err != nil {
			return 0, err
		}
	}
	return max(0, remaining-int64(len(receipts))), nil
}

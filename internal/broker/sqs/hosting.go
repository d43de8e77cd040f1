package sqs

import (
	"cmp"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

var _ admin.Hosting = (*site)(nil)

// Address implements admin.Addressed: the endpoint, without the access key.
func (s *site) Address() (*url.URL, admin.TLS) {
	e := s.driver.at
	return &url.URL{Scheme: strings.TrimPrefix(e.scheme, "sqs+"), Host: e.address()}, s.driver.config.TLS
}

// ClientNames implements admin.Hosting. The key is never empty: an SDK would then look for real credentials elsewhere.
func (s *site) ClientNames() map[string]string {
	e, l := s.driver.at, s.driver.scope.layout
	return map[string]string{
		"queue": l.queues[l.plan.Work].url, "parking": l.queues[l.plan.Parking].url, "region": e.region,
		"access_key_id": cmp.Or(e.key.ID, "none"), "secret_access_key": cmp.Or(e.key.Secret, "none"), "session_token": e.key.Token,
	}
}

// attributes are the headers of a user's message, one attribute each.
type attributes map[string]types.MessageAttributeValue

// nativeAttributes leaves out the timestamp, which SQS has itself: a message may have only ten attributes.
func nativeAttributes(m *broker.Message) attributes {
	all, untimed := attributes{}, *m
	untimed.Timestamp = time.Time{}
	untimed.WriteHeaders(all)
	return all
}

// Text implements envelope.HeaderWriter. SQS has no empty attributes.
func (a attributes) Text(key, value string) {
	if value != "" {
		a[key] = types.MessageAttributeValue{DataType: aws.String("String"), StringValue: &value}
	}
}

// Integer implements envelope.HeaderWriter.
func (a attributes) Integer(key string, value int64) {
	a[key] = types.MessageAttributeValue{DataType: aws.String("Number"), StringValue: aws.String(strconv.FormatInt(value, 10))}
}

package kafka

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

// rejections are the produce errors that guarantee that the record was not written.
var rejections = []error{
	kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.UnsupportedForMessageFormat, kerr.InvalidTopicException,
	kerr.PolicyViolation, kerr.TopicAuthorizationFailed, kerr.ClusterAuthorizationFailed,
}

// outcomeOf classifies the result of a produce. franz-go retries retriable errors, so err is final.
func outcomeOf(err error) (outcome broker.Outcome, reason string) {
	is := func(target error) bool { return errors.Is(err, target) }
	switch {
	case err == nil:
		return broker.Confirmed, ""
	case is(kerr.UnknownTopicOrPartition), is(kerr.UnknownTopicID):
		return broker.Returned, "its topic does not exist"
	case slices.ContainsFunc(rejections, is):
		return broker.Nacked, err.Error()
	default:
		return broker.Unknown, err.Error()
	}
}

// isDenied reports whether err is an ACL authorisation failure.
func isDenied(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.GroupAuthorizationFailed) || errors.Is(err, kerr.ClusterAuthorizationFailed)
}

// apiError wraps a Kafka error with the operation and the matching sentinel of package broker or
// admin. It returns nil for nil.
func apiError(operation string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.UnknownTopicID):
		return fmt.Errorf("%s: %w", operation, admin.ErrNotFound)
	case isDenied(err):
		return fmt.Errorf("%s: %w: %w", operation, broker.ErrPermissionDenied, err)
	default:
		return fmt.Errorf("%s: %w", operation, err)
	}
}

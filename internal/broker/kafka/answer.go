package kafka

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

// refusals are the answers that exclude that the message is there.
var refusals = []error{
	kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.UnsupportedForMessageFormat, kerr.InvalidTopicException,
	kerr.PolicyViolation, kerr.TopicAuthorizationFailed, kerr.ClusterAuthorizationFailed,
}

// outcomeOf reads what came of a publish. The client library repeats what may be repeated, so an error is the last word.
func outcomeOf(err error) (outcome broker.Outcome, reason string) {
	refused := func(by error) bool { return errors.Is(err, by) }
	switch {
	case err == nil:
		return broker.Confirmed, ""
	case refused(kerr.UnknownTopicOrPartition), refused(kerr.UnknownTopicID):
		return broker.Returned, "its topic does not exist"
	case slices.ContainsFunc(refusals, refused):
		return broker.Nacked, err.Error()
	default:
		return broker.Unknown, err.Error()
	}
}

// denied reports whether an ACL has refused a request.
func denied(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.GroupAuthorizationFailed) || errors.Is(err, kerr.ClusterAuthorizationFailed)
}

// apiError translates an error of a broker into the port's words; nil stays nil.
func apiError(what string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.UnknownTopicID):
		return fmt.Errorf("%s: %w", what, admin.ErrNotFound)
	case denied(err):
		return fmt.Errorf("%s: %w: %w", what, broker.ErrRightMissing, err)
	default:
		return fmt.Errorf("%s: %w", what, err)
	}
}

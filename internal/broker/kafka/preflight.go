package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"spillway/internal/broker"
)

// preflight detects errors that would otherwise appear only under load or during cleanup. It
// creates nothing.
func (ns *namespace) preflight(ctx context.Context) error {
	l := ns.driver.scope.layout
	names, groups := []string{ns.Scope()}, []string{}
	for _, planned := range l.plan.Queues {
		q := l.queues[planned.Name]
		names = append(names, q.topic)
		if !slices.Contains(groups, q.group) {
			groups = append(groups, q.group)
		}
	}
	return ns.client.retry(ctx, func(c *adminConn) error {
		share := l.work().shareGroup
		if share {
			if err := c.checkShareSupport(ctx); err != nil {
				return err
			}
		}
		if err := c.checkTopicACLs(ctx, names); err != nil {
			return err
		}
		for _, group := range groups {
			err := c.checkGroup(ctx, group)
			if err != nil && (!share || !errors.Is(err, kerr.InvalidSessionTimeout)) { // a share group has a lock duration instead
				return err
			}
		}
		return nil
	})
}

// topicACLHint is the advice in errors about a missing topic ACL.
const topicACLHint = "allow Create, Read, Write and Delete on topics with the prefix spillway-"

// checkTopicACLs requests the user's authorised operations (KIP-430), which Kafka also reports for
// topics that do not exist yet.
func (c *adminConn) checkTopicACLs(ctx context.Context, names []string) error {
	request := metadataRequest(names)
	request.IncludeTopicAuthorizedOperations = true
	resp, err := request.RequestWith(ctx, c.Client)
	if err != nil {
		return apiError("get authorised topic operations", err)
	}
	for _, t := range resp.Topics {
		if codeErr := kerr.ErrorForCode(t.ErrorCode); isDenied(codeErr) {
			return fmt.Errorf("%w (%s)", apiError(fmt.Sprintf("describe topic %q", *t.Topic), codeErr), topicACLHint)
		}
		allowed := kadm.DecodeACLOperations(t.AuthorizedOperations)
		if !slices.Contains(allowed, kadm.OpDescribe) { // Describe just succeeded, so this server does not report operations
			continue
		}
		missing := slices.DeleteFunc([]kadm.ACLOperation{kadm.OpRead, kadm.OpWrite, kadm.OpDelete}, func(op kadm.ACLOperation) bool { return slices.Contains(allowed, op) })
		if len(missing) > 0 {
			return fmt.Errorf("%w: %s on topic %q, where the broker allows %s; %s", broker.ErrPermissionDenied, namesOf(missing), *t.Topic, namesOf(allowed), topicACLHint)
		}
	}
	return nil
}

func namesOf(operations []kadm.ACLOperation) string {
	names := make([]string, len(operations))
	for i, op := range operations {
		names[i] = op.String()
	}
	return strings.Join(names, ", ")
}

// checkGroup checks the group's ACL and the session timeout without joining the group. It asks to
// join with an unknown member id, which the coordinator rejects only after it has checked both.
func (c *adminConn) checkGroup(ctx context.Context, group string) error {
	lease := c.driver.config.Lease
	request, protocol := kmsg.NewPtrJoinGroupRequest(), kmsg.NewJoinGroupRequestProtocol()
	protocol.Name = laneBalancer{}.ProtocolName()
	request.Group, request.MemberID, request.ProtocolType, request.Protocols = group, "spillway-preflight", "consumer", []kmsg.JoinGroupRequestProtocol{protocol}
	request.SessionTimeoutMillis, request.RebalanceTimeoutMillis = int32(lease.Milliseconds()), int32(lease.Milliseconds())
	resp, err := request.RequestWith(ctx, c.Client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	what := fmt.Sprintf("join group %q", group)
	switch {
	case errors.Is(err, kerr.UnknownMemberID), errors.Is(err, kerr.InconsistentGroupProtocol): // an existing share group causes InconsistentGroupProtocol
		return nil
	case isDenied(err):
		return fmt.Errorf("%w (allow Read on groups with the prefix spillway-)", apiError(what, err))
	case errors.Is(err, kerr.InvalidSessionTimeout):
		return fmt.Errorf("%s: %w: %w (change workers.heartbeat: the session timeout is three times that, now %v)", what, broker.ErrUnavailable, err, lease)
	case errors.Is(err, kerr.CoordinatorNotAvailable):
		return fmt.Errorf("%s: %w (check that the cluster has as many brokers as its offsets.topic.replication.factor)", what, err)
	default:
		return apiError(what, err)
	}
}

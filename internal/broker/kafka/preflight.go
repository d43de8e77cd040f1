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

// preflight finds what the cluster would refuse only under load or in the cleanup. It creates nothing.
func (s *site) preflight(ctx context.Context) error {
	l := s.driver.scope.layout
	names, groups := []string{s.Scope()}, []string{}
	for _, one := range l.plan.Queues {
		q := l.queues[one.Name]
		if names = append(names, q.topic); !slices.Contains(groups, q.group) {
			groups = append(groups, q.group)
		}
	}
	return s.client.ask(ctx, func(c *questions) error {
		share := l.work().lends
		if share {
			if err := c.hasShareGroups(ctx); err != nil {
				return err
			}
		}
		if err := c.checkTopicRights(ctx, names); err != nil {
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

// grantTopics is the remedy for a missing right on a topic.
const grantTopics = "allow Create, Read, Write and Delete on topics with the prefix spillway-"

// checkTopicRights asks which operations the user may do (KIP-430), which Kafka also tells of topics that do not exist yet.
func (c *questions) checkTopicRights(ctx context.Context, names []string) error {
	request := metadataRequest(names)
	request.IncludeTopicAuthorizedOperations = true
	answer, err := request.RequestWith(ctx, c.Client)
	if err != nil {
		return apiError("ask for the rights on the topics", err)
	}
	for _, t := range answer.Topics {
		if refused := kerr.ErrorForCode(t.ErrorCode); denied(refused) {
			return fmt.Errorf("%w (%s)", apiError(fmt.Sprintf("describe topic %q", *t.Topic), refused), grantTopics)
		}
		allowed := kadm.DecodeACLOperations(t.AuthorizedOperations)
		if !slices.Contains(allowed, kadm.OpDescribe) { // it has just been described, so this server does not tell
			continue
		}
		missing := slices.DeleteFunc([]kadm.ACLOperation{kadm.OpRead, kadm.OpWrite, kadm.OpDelete}, func(op kadm.ACLOperation) bool { return slices.Contains(allowed, op) })
		if len(missing) > 0 {
			return fmt.Errorf("%w: %s on topic %q, where the broker allows %s; %s", broker.ErrRightMissing, namesOf(missing), *t.Topic, namesOf(allowed), grantTopics)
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

// checkGroup joins a group with an unknown member id. The coordinator checks the ACL and the session timeout before it refuses that id.
func (c *questions) checkGroup(ctx context.Context, group string) error {
	lease := c.driver.config.Lease
	request, protocol := kmsg.NewPtrJoinGroupRequest(), kmsg.NewJoinGroupRequestProtocol()
	protocol.Name = lanes{}.ProtocolName()
	request.Group, request.MemberID, request.ProtocolType, request.Protocols = group, "spillway-preflight", "consumer", []kmsg.JoinGroupRequestProtocol{protocol}
	request.SessionTimeoutMillis, request.RebalanceTimeoutMillis = int32(lease.Milliseconds()), int32(lease.Milliseconds())
	answer, err := request.RequestWith(ctx, c.Client)
	if err == nil {
		err = kerr.ErrorForCode(answer.ErrorCode)
	}
	what := fmt.Sprintf("join group %q", group)
	switch {
	case errors.Is(err, kerr.UnknownMemberID), errors.Is(err, kerr.InconsistentGroupProtocol): // the latter for an existing share group
		return nil
	case denied(err):
		return fmt.Errorf("%w (allow Read on groups with the prefix spillway-)", apiError(what, err))
	case errors.Is(err, kerr.InvalidSessionTimeout):
		return fmt.Errorf("%s: %w: %w (change workers.heartbeat: the session timeout is three times that, now %v)", what, broker.ErrUnavailable, err, lease)
	case errors.Is(err, kerr.CoordinatorNotAvailable):
		return fmt.Errorf("%s: %w (check that the cluster has as many brokers as its offsets.topic.replication.factor)", what, err)
	default:
		return apiError(what, err)
	}
}

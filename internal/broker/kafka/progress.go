package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"spillway/internal/broker/admin"
)

var _ admin.Timed = (*namespace)(nil)

// Progress implements admin.Timed. Hold is 0: a live member keeps its records for ever, and Kafka
// does not report the session timeout of a dead one.
func (ns *namespace) Progress(ctx context.Context, name string) (admin.Progress, error) {
	_, q, err := ns.driver.scope.queue(ctx, ns.driver, name)
	if err != nil {
		return admin.Progress{}, err
	}
	partitions, err := ns.client.backlogs(ctx, q)
	if err != nil {
		return admin.Progress{}, err
	}
	p := admin.Progress{Timer: "the group's rebalance", Commits: !q.shareGroup, Committed: map[int32]int64{}}
	for _, b := range partitions {
		p.Committed[b.partition] = b.from
		p.Moves += b.from
	}
	err = ns.client.retry(ctx, func(c *adminConn) error {
		groups, err := c.groupsOf(ctx, q)
		for _, group := range groups {
			if p.Paused, err = c.rebalancing(ctx, group); p.Paused || err != nil {
				return apiError(fmt.Sprintf("describe group %q", group), err)
			}
		}
		return err
	})
	return p, err
}

// rebalancing reports whether a group is between two assignments. With both protocols, a dead
// member keeps it there until its session times out, because it never accepts the new assignment.
func (c *adminConn) rebalancing(ctx context.Context, group string) (bool, error) {
	classic, err := c.admin.DescribeGroups(ctx, group)
	if err = errors.Join(err, classic[group].Err); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return false, err
	}
	if state := classic[group].State; err == nil && state != "Dead" {
		return state == "PreparingRebalance" || state == "CompletingRebalance", nil
	}
	// The group does not exist, or uses the protocol of KIP-848, which older clusters do not know.
	newer, err := c.admin.DescribeConsumerGroups(ctx, group)
	if err = errors.Join(err, newer[group].Err); isTransient(err) || isNetworkError(err) {
		return false, err
	}
	state := newer[group].State
	return state == "Assigning" || state == "Reconciling", ctx.Err()
}

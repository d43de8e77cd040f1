package sqs

import (
	"context"
	"errors"
	"fmt"
	"path"
	"regexp"
	"strings"
	"sync"

	"spillway/internal/broker/admin"
)

// deadLetterName matches the usual names of dead-letter and retry queues. Of the queues that are
// older than the run, only these are watched: the count of any other may grow for reasons of its
// own, and a receive, which would show whose messages it has, disturbs the queue's users.
var deadLetterName = regexp.MustCompile(`(?i)dl[qt]|dead|park|poison|error|fail|retry`)

// maxWatched bounds the concurrent requests for the counts of those queues.
const maxWatched = 50

// unwatched stands for the count of a queue that is not watched, or whose count is denied.
const unwatched = -1

// otherQueues returns all queues but those of the plan and of other runs.
func (ns *namespace) otherQueues(ctx context.Context, l *layout) (others []*queue, err error) {
	urls, err := ns.client.list(ctx, "")
	if err != nil {
		return nil, fmt.Errorf("list queues: %w", err)
	}
	for _, url := range urls {
		name := path.Base(url)
		planned := name == l.queues[l.plan.Work].sqsName || name == l.queues[l.plan.Parking].sqsName || name == l.planQueue.sqsName
		if !planned && (strings.HasPrefix(name, ns.Scope()+separator) || !strings.HasPrefix(name, admin.ScopePrefix)) {
			others = append(others, &queue{sqsName: name, url: url})
		}
	}
	return others, nil
}

// countOthers returns the number of messages in each of the other queues, by name.
func (ns *namespace) countOthers(ctx context.Context, l *layout) (map[string]int, error) {
	others, err := ns.otherQueues(ctx, l)
	counts, watched := make([]int, len(others)), 0
	var wg sync.WaitGroup
	for i, q := range others {
		counts[i] = unwatched
		if watched < maxWatched && deadLetterName.MatchString(q.sqsName) {
			watched++
			wg.Go(func() {
				if current, err := ns.client.fetchAttributes(ctx, q); err == nil {
					counts[i] = current.total()
				}
			})
		}
	}
	wg.Wait()
	byName := make(map[string]int, len(others))
	for i, q := range others {
		byName[q.sqsName] = counts[i]
	}
	return byName, err
}

// searchQueues suspects the queues that have grown during the run, if they are new, watched, or the
// target of the work queue's redrive policy.
func (ns *namespace) searchQueues(ctx context.Context, strays *admin.Strays) error {
	l := ns.driver.scope.layout
	work, err := ns.client.fetchAttributes(ctx, l.queues[l.plan.Work])
	if err != nil {
		return err
	}
	others, err := ns.otherQueues(ctx, l)
	for _, q := range others {
		before, old := ns.countsBefore[q.sqsName]
		own := !old || strings.Contains(work.redrivePolicy, ":"+q.sqsName+`"`) // the name ends the target's ARN
		if !own && before == unwatched {
			continue
		}
		current, err := ns.client.fetchAttributes(ctx, q)
		hasGrown := err == nil && current.total() > max(0, before)
		isUnreadable := err != nil && !errors.Is(err, admin.ErrNotFound)
		if hasGrown || (own && isUnreadable) {
			strays.Suspect("queue " + q.sqsName)
		}
	}
	return errors.Join(err, ctx.Err())
}

// SetOutputs implements admin.Searching. Only the declared ones count, since the queues are not read.
func (ns *namespace) SetOutputs(outputs admin.Outputs) {
	ns.outputs = admin.Outputs{Declared: outputs.Declared}
}

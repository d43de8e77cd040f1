package sqs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	api "github.com/aws/aws-sdk-go-v2/service/sqs"

	"spillway/internal/broker"
	"spillway/internal/broker/admin"
)

const (
	// seenEvery is how often a process tags a run as active. SQS does not list publishers or
	// consumers.
	seenEvery = 20 * time.Second
	// idleFor is the age of that tag at which a run counts as abandoned. It allows for clock skew.
	idleFor = 3 * time.Minute
)

// enter marks the run as active until the last epoch of this process has called leave.
func (d *Driver) enter(l *layout) {
	s := d.scope
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.epochs++; s.epochs == 1 {
		s.stopTagging = d.startTagging(l)
	}
}

func (s *scope) leave() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.epochs--; s.epochs == 0 {
		s.stopTagging()
	}
}

// startTagging periodically writes tagSeen to the parking queue until stop is called.
func (d *Driver) startTagging(l *layout) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	c, parking := d.client("spillway-at-work", d.config.DialTimeout), l.queues[l.plan.Parking]
	var tagging sync.WaitGroup
	tagging.Go(func() {
		for more := true; more; more = broker.Wait(ctx, seenEvery) {
			_, _ = call(ctx, c, 0, c.TagQueue, &api.TagQueueInput{QueueUrl: &parking.url, Tags: seenNow()}) // best effort: the next one may succeed
		}
	})
	return func() {
		cancel()
		tagging.Wait()
		c.close()
	}
}

// Leftovers implements admin.Broker.
func (b *Broker) Leftovers(ctx context.Context, old func(runID string) bool, _ bool) ([]admin.Leftover, error) {
	return b.idle(ctx, old, time.Now().Add(-idleFor))
}

// idle returns the scopes of runs that have not been active since the given time.
func (b *Broker) idle(ctx context.Context, old func(runID string) bool, since time.Time) (gone []admin.Leftover, err error) {
	scopes, err := b.scopes(ctx)
	if err != nil {
		return nil, err
	}
	for _, scope := range slices.Sorted(maps.Keys(scopes)) {
		if !old(strings.TrimPrefix(scope, admin.ScopePrefix)) {
			continue
		}
		url := scopes[scope]
		tags, err := call(ctx, b.client, 0, b.client.ListQueueTags, &api.ListQueueTagsInput{QueueUrl: &url})
		if errors.Is(err, admin.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read the tags of queue %q: %w", url, err)
		}
		if seen := seenIn(tags.Tags); !seen.IsZero() && seen.Before(since) {
			gone = append(gone, admin.Leftover{Resource: admin.Resource{Scope: scope}, Label: "scope"})
		}
	}
	return gone, nil
}

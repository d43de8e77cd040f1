package sqs

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/topology"
)

const (
	// planTagPrefix is the key prefix of the tags that store the run's plan, in chunks.
	planTagPrefix = "spillway-plan-"
	// maxTagLength is the maximum length of a tag value, and maxTags is Amazon's recommended maximum
	// number of tags per queue.
	maxTagLength, maxTags = 256, 50
	// lastSeenTagKey is the key of the tag that holds the time at which the run was last active.
	lastSeenTagKey = "spillway-seen"
	// maxPlanBytes bounds the decompressed size of a plan, since tags are untrusted.
	maxPlanBytes = 1 << 20
)

// planTags encodes a plan as tags.
func planTags(plan *topology.Plan) (map[string]string, error) {
	planJSON, err := admin.WritePlan(plan)
	if err != nil {
		return nil, err
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err = w.Write(planJSON)
	if err := errors.Join(err, w.Close()); err != nil {
		return nil, fmt.Errorf("compress the plan: %w", err)
	}
	text, tags := base64.StdEncoding.EncodeToString(packed.Bytes()), map[string]string{}
	for ; text != ""; text = text[min(maxTagLength, len(text)):] {
		tags[fmt.Sprint(planTagPrefix, len(tags))] = text[:min(maxTagLength, len(text))]
	}
	if len(tags) >= maxTags {
		return nil, fmt.Errorf("the plan is too long for the %d tags of a queue: set fewer topology.shards or topology.tiers", maxTags)
	}
	return tags, nil
}

func planFromTags(tags map[string]string) (*topology.Plan, error) {
	text := ""
	for i := 0; ; i++ {
		part, ok := tags[fmt.Sprint(planTagPrefix, i)]
		if !ok {
			break
		}
		text += part
	}
	r, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(text)))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", admin.ErrNoPlan, err)
	}
	planJSON, err := io.ReadAll(io.LimitReader(r, maxPlanBytes))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", admin.ErrNoPlan, err)
	}
	return admin.ReadPlan(planJSON)
}

// newLastSeenTag returns the tag that marks a run as active.
func newLastSeenTag() map[string]string {
	return map[string]string{lastSeenTagKey: time.Now().UTC().Format(time.RFC3339Nano)}
}

// lastSeen returns when a run was last active, or zero without a valid tag.
func lastSeen(tags map[string]string) time.Time {
	at, err := time.Parse(time.RFC3339Nano, tags[lastSeenTagKey])
	if err != nil {
		return time.Time{}
	}
	return at
}

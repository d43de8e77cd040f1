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
	// tagPlan is the key prefix of the tags that store the run's plan, in chunks.
	tagPlan = "spillway-plan-"
	// maxTag is the maximum length of a tag value, and maxTags is Amazon's recommended maximum
	// number of tags per queue.
	maxTag, maxTags = 256, 50
	// tagSeen is the key of the tag that holds the time at which the run was last active.
	tagSeen = "spillway-seen"
	// maxPlan bounds the decompressed size of a plan, since tags are untrusted.
	maxPlan = 1 << 20
)

// planTags encodes a plan as tags.
func planTags(plan *topology.Plan) (map[string]string, error) {
	written, err := admin.WritePlan(plan)
	if err != nil {
		return nil, err
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err = w.Write(written)
	if err := errors.Join(err, w.Close()); err != nil {
		return nil, fmt.Errorf("compress the plan: %w", err)
	}
	text, tags := base64.StdEncoding.EncodeToString(packed.Bytes()), map[string]string{}
	for ; text != ""; text = text[min(maxTag, len(text)):] {
		tags[fmt.Sprint(tagPlan, len(tags))] = text[:min(maxTag, len(text))]
	}
	if len(tags) >= maxTags {
		return nil, fmt.Errorf("the plan is too long for the %d tags of a queue: set fewer topology.shards or topology.tiers", maxTags)
	}
	return tags, nil
}

func planFromTags(tags map[string]string) (*topology.Plan, error) {
	text := ""
	for i := 0; ; i++ {
		part, ok := tags[fmt.Sprint(tagPlan, i)]
		if !ok {
			break
		}
		text += part
	}
	r, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(text)))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", admin.ErrNoPlan, err)
	}
	written, err := io.ReadAll(io.LimitReader(r, maxPlan))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", admin.ErrNoPlan, err)
	}
	return admin.ReadPlan(written)
}

// seenNow returns the tag that marks a run as active.
func seenNow() map[string]string {
	return map[string]string{tagSeen: time.Now().UTC().Format(time.RFC3339Nano)}
}

// lastSeen returns when a run was last active, or zero without a valid tag.
func lastSeen(tags map[string]string) time.Time {
	at, err := time.Parse(time.RFC3339Nano, tags[tagSeen])
	if err != nil {
		return time.Time{}
	}
	return at
}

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
	// tagPlan begins the keys of the tags that have the run's plan, in parts.
	tagPlan = "spillway-plan-"
	// maxTag is how long the value of a tag may be, and maxTags how many a queue should have.
	maxTag, maxTags = 256, 50
	// tagSeen is the key of the time at which the run was last seen at work.
	tagSeen = "spillway-seen"
	// maxPlan bounds what is read of somebody else's tags.
	maxPlan = 1 << 20
)

// planTags returns the tags that keep a plan.
func planTags(plan *topology.Plan) (map[string]string, error) {
	written, err := admin.WritePlan(plan)
	if err != nil {
		return nil, err
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err = w.Write(written)
	if err := errors.Join(err, w.Close()); err != nil {
		return nil, fmt.Errorf("pack the plan: %w", err)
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

func planIn(tags map[string]string) (*topology.Plan, error) {
	text := ""
	for i := 0; ; i++ {
		part, there := tags[fmt.Sprint(tagPlan, i)]
		if !there {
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

// seenNow returns the tag of a run that is at work.
func seenNow() map[string]string {
	return map[string]string{tagSeen: time.Now().UTC().Format(time.RFC3339Nano)}
}

// seenIn returns when a run was last at work; zero when its tags do not say.
func seenIn(tags map[string]string) time.Time {
	at, err := time.Parse(time.RFC3339Nano, tags[tagSeen])
	if err != nil {
		return time.Time{}
	}
	return at
}

package admin

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"spillway/internal/envelope"
)

// strayTimeout bounds the search of a broker that may have any number of other users.
const strayTimeout = 30 * time.Second

// strayRemedy returns the advice for places that may hold missing messages.
func strayRemedy(places ...string) string {
	names := make([]string, len(places))
	for i, place := range places {
		names[i] = nameOf(place)
	}
	return "if that is only output, put under service: outputs: [" + strings.Join(names, ", ") + "]; " +
		"otherwise name it in service.parking or service.retry, and on a shared broker make the service send its dead letters to {{parking}}"
}

// nameOf returns the name in a place, which is a word such as "topic" and that name.
func nameOf(place string) string {
	_, name, _ := strings.Cut(place, " ")
	return name
}

// Strays collects what a user's service may have written to places that the profile does not name,
// such as a dead-letter topic of its own. Such a message is not lost. Nor is it known to be parked,
// since the place may as well hold retries or output events.
type Strays struct {
	run       string
	outputs   Outputs
	consumed  map[string]bool    // see Consumed
	mentioned map[string][]int64 // sequence numbers, by place
	suspects  map[string]bool    // places that may hold any message
}

func newStrays(scope string, outputs Outputs) *Strays {
	clear(outputs.Learnt) // of an earlier attempt
	return &Strays{
		run: strings.TrimPrefix(scope, ScopePrefix), outputs: outputs,
		consumed: map[string]bool{}, mentioned: map[string][]int64{}, suspects: map[string]bool{},
	}
}

// LearnOutputs is FindStrays for a run in which no message is missing. It searches only if outputs.Learnt is set.
func LearnOutputs(ctx context.Context, scope string, outputs Outputs, search func(context.Context, *Strays) error) {
	if outputs.Learnt != nil {
		_, _ = FindStrays(ctx, scope, Contents{}, outputs, search) // a doubt is about a missing message
	}
}

// FindStrays completes the Read of a Hosting namespace in which messages are missing. search looks
// at the places that the profile does not name. The error wraps ErrIncomplete if any missing
// message may be there, or among the messages that were found without an id.
func FindStrays(ctx context.Context, scope string, c Contents, outputs Outputs, search func(context.Context, *Strays) error) (Contents, error) {
	s := newStrays(scope, outputs)
	for _, queue := range slices.Sorted(maps.Keys(c.Found)) {
		n := 0
		for _, m := range c.Found[queue] {
			if m.Sequence(s.run) == envelope.NoSeq {
				n++
			}
		}
		if n > 0 {
			return c, fmt.Errorf("%w: %d messages in %s have no id of this run; make the service copy the headers, or set message.id to the id's place in the body",
				ErrIncomplete, n, queue)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, strayTimeout)
	defer cancel()
	if err := search(ctx, s); err != nil {
		return c, fmt.Errorf("%w: look for the service's own dead letters: %w", ErrIncomplete, err)
	}
	c.Elsewhere = s.mentioned
	if suspects := slices.Sorted(maps.Keys(s.suspects)); len(suspects) > 0 {
		return c, fmt.Errorf("%w: the service may have written to %s; %s", ErrIncomplete, strings.Join(suspects, ", "), strayRemedy(suspects...))
	}
	return c, nil
}

var uuidV7 = regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}`)

// Add records a message that arrived in a place during the run. The run's ids count wherever they
// are in its parts, because a dead letter may wrap the original. A message without the id of any
// run matters only if own is set: the place was created during the run.
func (s *Strays) Add(place string, own bool, parts ...[]byte) {
	if s.isDeclared(place) {
		return
	}
	seqs, identified := s.identify(parts)
	if len(seqs) > 0 {
		s.mentioned[place] = append(s.mentioned[place], seqs...)
	}
	if own && !identified {
		s.Suspect(place)
	}
}

// AddRecord is Add for a record of a topic. It leaves out one that is like the output of steady load.
func (s *Strays) AddRecord(topic string, own bool, r *Record) {
	parts := slices.AppendSeq([][]byte{r.Key, r.Value}, maps.Values(r.Headers))
	if s.outputs.Learnt != nil && !s.consumed[topic] {
		if seqs, _ := s.identify(parts); own || len(seqs) > 0 {
			s.outputs.Learnt.add(topic, r)
		}
	}
	usual := s.outputs.Steady[topic]
	if usual == nil || s.consumed[topic] || usual.mayBeCopy(r, s.outputs.BodyBytes) {
		s.Add("topic "+topic, own || usual != nil, parts...)
	}
}

// Consumed records that a consumer group reads a topic. It may then be a further stage of the service, in
// which messages wait, however it fills. Call it before AddRecord.
func (s *Strays) Consumed(topic string) { s.consumed[topic] = true }

// JudgesOutput reports whether the calls of Consumed matter.
func (s *Strays) JudgesOutput() bool { return s.outputs.Learnt != nil || len(s.outputs.Steady) > 0 }

func (s *Strays) isDeclared(place string) bool {
	return slices.Contains(s.outputs.Declared, nameOf(place))
}

// identify returns the messages of the run whose ids are in the parts, and whether they have an id of any run.
func (s *Strays) identify(parts [][]byte) (seqs []int64, identified bool) {
	for _, part := range parts {
		for _, id := range uuidV7.FindAll(part, -1) {
			if seq := envelope.Sequence(s.run, &envelope.Headers{}, string(id)); seq != envelope.NoSeq {
				seqs = append(seqs, seq)
			}
			identified = identified || ofSomeRun(string(id))
		}
	}
	return seqs, identified || len(seqs) > 0
}

// ofSomeRun reports whether a UUID is a message id, perhaps of a concurrent run. One with random
// bits passes once in four million times.
func ofSomeRun(id string) bool {
	instance, seq, err := envelope.ParseMessageID(id)
	return err == nil && instance == 0 && seq < 1<<30
}

// Suspect records a place that may hold any missing message.
func (s *Strays) Suspect(place string) {
	if !s.isDeclared(place) {
		s.suspects[place] = true
	}
}

// Doubts returns a sentence for each place in Elsewhere that has the id of a message that the audit
// did not find. The ids of the others, as in output events, cast no doubt on a loss.
func (c *Contents) Doubts(found func(seq int64) bool) (doubts []string) {
	for _, place := range slices.Sorted(maps.Keys(c.Elsewhere)) {
		if slices.ContainsFunc(c.Elsewhere[place], func(seq int64) bool { return !found(seq) }) {
			doubts = append(doubts, fmt.Sprintf("the service wrote missing messages to %s; %s", place, strayRemedy(place)))
		}
	}
	return doubts
}

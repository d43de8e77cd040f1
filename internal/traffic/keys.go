package traffic

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"spillway/internal/broker"
	"spillway/internal/envelope"
	"spillway/internal/profile"
)

// BusinessKeys returns the keys by which a service's rows may name a message: service.done.key, and each word
// of the message that has {{seq}}, or {{order}} if that is as unique.
func (fs Files) BusinessKeys(p *profile.Profile) (keys []envelope.Key) {
	texts := fs.keyTemplates(p, envelope.MaxSeq)
	again := fs.keyTemplates(p, envelope.MaxSeq-1)
	texts = slices.DeleteFunc(texts, func(text string) bool { return !slices.Contains(again, text) }) // it has another value, too
	for _, text := range append(fs.withWidths(p, texts), p.Service.Done.Key) {
		key, err := envelope.ParseKey(strings.ReplaceAll(text, "{{order", "{{seq"))
		if err == nil && !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	return keys
}

// OrderKeys returns the words with {{order}} that the messages of message.versions share, as keys with {{seq}}.
func (fs Files) OrderKeys(p *profile.Profile) []envelope.Key {
	if len(p.Message.Versions) == 0 {
		return nil
	}
	single := *p
	single.Load.Aggregates.Versions = 1 // so that {{order}} is as unique as {{seq}}
	own := fs.BusinessKeys(p)
	return slices.DeleteFunc(fs.BusinessKeys(&single), func(k envelope.Key) bool { return slices.Contains(own, k) })
}

// withWidths gives each template the width to which the messages pad its number.
func (fs Files) withWidths(p *profile.Profile, texts []string) (padded []string) {
	sevens := fs.keyTemplates(p, 7)
	eights := fs.keyTemplates(p, 8)
	occurs := func(text string) bool { // keyTemplates takes every such digit for the sequence number
		return slices.Contains(sevens, strings.ReplaceAll(text, "7", "{{seq}}")) && slices.Contains(eights, strings.ReplaceAll(text, "8", "{{seq}}"))
	}
	for _, text := range texts {
		before := len(padded)
		for width := 2; width <= envelope.MaxKeyWidth; width++ {
			if occurs(strings.Replace(text, "{{seq}}", strings.Repeat("0", width-1)+"{{seq}}", 1)) {
				padded = append(padded, strings.Replace(text, "{{seq}}", "{{seq "+strconv.Itoa(width)+"}}", 1))
			}
		}
		if len(padded) == before || occurs(text) {
			padded = append(padded, text)
		}
	}
	return padded
}

var word = regexp.MustCompile(`[\w-]+`)

// keyTemplates renders a message, and returns its words with the sequence number as templates.
func (fs Files) keyTemplates(p *profile.Profile, seq int64) (texts []string) {
	t, _ := fs.templates(p, lookUp(new([]error))) // validated when the profile was read
	if len(t.Bodies) == 0 {
		return nil
	}
	m := testMessage()
	m.Seq = seq
	m.SKU = envelope.SKU(int(seq % 2))
	if p.Load.Aggregates.Versions <= 1 {
		m.Order = seq
	}
	id, _ := envelope.ParseUUID(m.ID)
	placeholders := strings.NewReplacer(strconv.FormatInt(seq, 10), "{{seq}}", strconv.FormatInt(id.RunNumber(), 10), "{{run}}")
	for _, text := range word.FindAllString(renderTypes(&t, *m), -1) {
		text = placeholders.Replace(text)
		if strings.Contains(text, "{{seq}}") {
			texts = append(texts, text)
		}
	}
	return texts
}

// Text rebuilds the body, the headers and the keys of a message for a user's service, as one text.
func (ld *Load) Text(seq int64, due time.Duration) string {
	var m broker.Message
	parts := []string{string(ld.messages.Make(&m, nil, seq, due, due)), m.CorrelationID, m.Key, m.RoutingKey}
	for _, h := range m.Extras.Headers {
		parts = append(parts, h.Value)
	}
	return strings.Join(parts, " ")
}

package traffic

import (
	"bytes"
	"fmt"

	"spillway/internal/broker"
	"spillway/internal/broker/topology"
	"spillway/internal/envelope"
	"spillway/internal/event"
	"spillway/internal/profile"
	"spillway/loadgen/publish"
)

// badKinds converts load.bad, the kinds of deliberately invalid message, for the publishers. The
// kind empty-id empties the location that message.id names, which may be a field of the body.
func badKinds(p *profile.Profile) (kinds []publish.Bad) {
	for _, b := range p.Load.Bad {
		location := "body:" + b.Field
		if b.Kind == publish.EmptyID {
			location = p.Message.ID
		}
		place, _ := envelope.ParseIDPlace(location) // validated with the profile
		kinds = append(kinds, publish.Bad{Kind: b.Kind, Share: b.Share, Field: place.Body})
	}
	return kinds
}

// checkBadKind returns an error if a kind of load.bad cannot be applied to one of the user's
// messages.
func checkBadKind(b *publish.Bad, bodies []publish.Body) error {
	if b.Kind != publish.BadJSON && b.Kind != publish.NULCharacter && b.Field == nil {
		return nil // validated with the profile
	}
	for i, body := range bodies {
		_, err := b.Spoil(body.Text.Append(nil, testMessage()))
		switch {
		case err != nil && len(bodies) > 1:
			return fmt.Errorf("message %d: %w", i+1, err)
		case err != nil:
			return err
		}
	}
	return nil
}

// HasJSONText reports whether the messages of a profile can be of the kind nul-character.
func (fs Files) HasJSONText(p *profile.Profile) bool {
	t, _ := fs.templates(p, noEnv) // validated when the profile was read
	return len(t.Bodies) > 0 && checkBadKindOfTypes(&publish.Bad{Kind: publish.NULCharacter}, typesOf(&t)) == nil
}

// UnspoiledTexts returns the paths of the text fields in which none of a run's first messages has a NUL character.
func (fs Files) UnspoiledTexts(p *profile.Profile, messages int64) (paths []string) {
	ld := &Load{cfg: Config{Profile: p, Files: fs, Seed: p.Seed, Plan: &topology.Plan{}, Base: event.NewClock()}}
	built, _ := ld.buildMessages() // validated when the profile was read
	templates, isService := built.(*publish.Templates)
	if !isService {
		return nil
	}
	isSettled := ld.spoiledTexts(messages) // spoiled, or in paths
	for i, t := range typesOf(templates) {
		for _, body := range t.Bodies[:min(int64(len(t.Bodies)), messages)] {
			for _, text := range envelope.PlainTexts(body.Text.Append(nil, testMessage())) {
				if name := textName(p, i, text); !isSettled[name] {
					isSettled[name] = true
					paths = append(paths, name)
				}
			}
		}
	}
	return paths
}

// spoiledTexts returns the names of the texts that end in a NUL character in one of the first messages.
func (ld *Load) spoiledTexts(messages int64) map[string]bool {
	spoiled := map[string]bool{}
	for seq := range messages {
		if ld.badKind(seq) != publish.NULCharacter {
			continue
		}
		body := ld.messages.Make(new(broker.Message), nil, seq, 0, 0)
		for _, text := range envelope.PlainTexts(body) {
			if bytes.HasSuffix(body[:text.End], []byte(`\u0000`)) {
				spoiled[textName(ld.cfg.Profile, ld.TypeOf(seq), text)] = true
			}
		}
	}
	return spoiled
}

func textName(p *profile.Profile, messageType int, text envelope.PlainText) string {
	if len(p.Message.Versions) == 0 {
		return text.Path
	}
	return fmt.Sprintf("%s of message.versions.%d", text.Path, messageType)
}

// InvalidParked returns how many of the offered messages were deliberately invalid and are, or may
// be, parked. Call it after the audit.
func (ld *Load) InvalidParked(offered int64) (n int64) {
	if len(ld.cfg.Profile.Load.Bad) == 0 {
		return 0
	}
	for seq := range offered {
		if ld.IsBad(seq) && (ld.truth.Parked(seq) || !ld.truth.Found(seq)) { // the audit does not read a queue that is in use, so a message that it did not find may be parked
			n++
		}
	}
	return n
}

// IsBad reports whether load.bad makes a message invalid.
func (ld *Load) IsBad(seq int64) bool { return ld.badKind(seq) != "" }

// badKind returns the kind of load.bad that a message has, or "".
func (ld *Load) badKind(seq int64) string {
	if len(ld.cfg.Profile.Load.Bad) == 0 {
		return ""
	}
	return ld.orderFactory.BadKind(ld.drillSeq(seq))
}

// OrderVersion returns the number of the order that a message is about, and the version of that order.
func (ld *Load) OrderVersion(seq int64) (order, version int64) { return ld.orderFactory.Event(seq) }

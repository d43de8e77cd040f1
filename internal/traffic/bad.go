package traffic

import (
	"fmt"

	"spillway/internal/envelope"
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
	if b.Kind != publish.BadJSON && b.Field == nil {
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

package profile

import (
	"fmt"

	"spillway/internal/envelope"
)

// HasCompactBodies reports whether the bodies are too small for a whole order; see envelope.AppendCompact.
func (l *Load) HasCompactBodies() bool {
	return l.Sizes.Distribution == "fixed" && l.Size < envelope.MinSize
}

// checkCompactBodies rejects what needs a whole body beside a compact one.
func checkCompactBodies(v *validator) {
	l := &v.Load
	if !l.HasCompactBodies() || v.Service.Configured() { // checkBuiltinOnlyKeys refuses the size
		return
	}

	needsBody := fmt.Sprintf("needs a whole body, and load.size is %d; raise that to %d or more, or remove this key", l.Size, envelope.MinSize)
	v.reject("", []rejection{
		{"load.bad", len(l.Bad) > 0, needsBody},
		{"load.schemas", l.Schemas.V2+l.Schemas.V3 > 0, needsBody},
		{"load.aggregates.versions", l.Aggregates.Versions > 1, needsBody},
		{"effect.command", len(v.Effect.Command) > 0, needsBody},
		{"effect.url", v.Effect.URL != "", needsBody},
	})
}

const (
	// SmallWindow is the confirm window up to which any size is allowed, as it was when that was the largest window.
	SmallWindow = 1000
	// maxBytesInFlight bounds what a client library or the broker has to buffer for a larger window.
	maxBytesInFlight = 1 << 30
)

// TotalConfirmWindow returns the maximum number of unconfirmed publishes across all publishers.
func (p *Profile) TotalConfirmWindow() int {
	switch p.Publish.Mode {
	case "direct":
		return p.Load.Publishers * p.Load.ConfirmWindow
	case "outbox":
		return p.Publish.Outbox.Relays * p.Load.ConfirmWindow
	default:
		return p.Load.ConfirmWindow
	}
}

// AllowsLargeWindows reports whether windows above SmallWindow are known to be valid, if they hold a number of messages
// in all. The profile of a user's service does not state the size of its bodies.
func (p *Profile) AllowsLargeWindows(messages float64) bool {
	_, bodyBytes := p.Load.LargestBody()
	return !p.Service.Configured() && messages*float64(bodyBytes) <= maxBytesInFlight
}

// CheckBytesInFlight returns an error if the confirm windows could hold too many bodies of that size.
func (p *Profile) CheckBytesInFlight(bodyBytes int) error {
	messages := p.TotalConfirmWindow()
	if p.Load.ConfirmWindow <= SmallWindow || messages*bodyBytes <= maxBytesInFlight {
		return nil
	}
	fitting := maxBytesInFlight / bodyBytes / (messages / p.Load.ConfirmWindow)
	return fmt.Errorf("%d unconfirmed bodies of %d bytes exceed the limit of 1 GiB in flight; want at most %d", messages, bodyBytes, max(SmallWindow, fitting))
}

// checkConfirmWindow applies CheckBytesInFlight to the largest built-in body.
func checkConfirmWindow(v *validator) {
	_, largest := v.Load.LargestBody()
	if err := v.CheckBytesInFlight(largest); err != nil && !v.Service.Configured() {
		v.report("load.confirm_window", "%v", err)
	}
}

// LargestBody returns the maximum body size in bytes, and the key that sets it.
func (l *Load) LargestBody() (key string, bytes int) {
	switch l.Sizes.Distribution {
	case "fixed":
		return "load.size", l.Size
	case "list":
		for _, size := range l.Sizes.List {
			bytes = max(bytes, size.Bytes)
		}
		return "load.sizes.list", bytes
	default:
		return "load.sizes.max", l.Sizes.Max
	}
}

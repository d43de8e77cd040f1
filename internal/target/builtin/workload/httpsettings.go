package workload

import (
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// suggestHTTPSettings suggests the settings for a service that expects its idempotency key without
// quotes, or that refuses orders with status 409. It guesses from message counts, since handlers in
// other processes do not report HTTP statuses.
func suggestHTTPSettings(e *profile.Effect, m *result.Messages, f *validate.Findings) {
	if !e.Key || e.Via == profile.ViaIntent {
		return
	}
	unfinished := m.Parked + m.QueuedAtEnd
	if unfinished > 0 && m.Applied+m.Refused == 0 {
		suggestBareKey(e, f)
	}
	if unfinished > 0 && m.RetriesScheduled > 0 && e.Conflict == profile.ConflictBusy {
		f.Warn(result.CodeEffectConflict, "messages were retried, and %d are still queued or parked. A 409 response is retried: "+
			"if your service refuses orders with 409, set effect.conflict: refused", unfinished)
	}
}

// suggestBareKey suggests an unquoted idempotency key, for a run whose calls kept failing.
func suggestBareKey(e *profile.Effect, f *validate.Findings) {
	if e.Key && e.KeyFormat == profile.KeyQuoted && !e.UsesBuiltinEndpoint() {
		f.Warn(result.CodeEffectKeyFormat, "calls to the service failed. The Idempotency-Key header is sent in double quotes: "+
			"if your service expects the id alone, set effect.key_format: bare")
	}
}

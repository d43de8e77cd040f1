package profile

// Values of the keys that select between the behaviours of two releases. The default is the newer
// behaviour.
const (
	KeyQuoted = "quoted"
	KeyBare   = "bare"

	FaultOrderProfile = "profile"
	FaultOrderEnd     = "end"
)

// checkKeyFormat rejects a key format when no idempotency key is sent.
func checkKeyFormat(v *validator) {
	e := &v.Effect
	v.reject(noEffect, []rejection{
		{"effect.key_format", e.KeyFormat != KeyQuoted && (e.Kind != EffectHTTP || !e.Key), "no idempotency key is sent"},
	})
}

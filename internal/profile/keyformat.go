package profile

// Values of effect.key_format.
const (
	KeyQuoted = "quoted"
	KeyBare   = "bare"
)

// checkKeyFormat rejects a key format when no idempotency key is sent.
func checkKeyFormat(v *validator) {
	e := &v.Effect
	v.reject(noEffect, []rejection{
		{"effect.key_format", e.KeyFormat != KeyQuoted && (e.Kind != EffectHTTP || !e.Key), "no idempotency key is sent"},
	})
}

package profile

// Values of effect.key_format and fault_order. These keys let a profile keep the behaviour of an
// earlier release; their defaults select the newer behaviour.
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

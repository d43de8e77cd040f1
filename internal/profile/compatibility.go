package profile

// Values of the keys that select the behaviour of one release where two differ. The default is that
// of the newer release.
const (
	KeyQuoted = "quoted"
	KeyBare   = "bare"

	FaultOrderProfile = "profile"
	FaultOrderEnd     = "end"
)

// keyFormatNeedsKey rejects a format for a key that is not sent.
func keyFormatNeedsKey(j *ruleContext) {
	e := &j.Effect
	j.refuse(doNothing, []refusal{
		{"effect.key_format", e.KeyFormat != KeyQuoted && (e.Kind != EffectHTTP || !e.Key), "no idempotency key is sent"},
	})
}

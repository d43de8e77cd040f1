package rabbit

import "testing"

// The reasons are those of RabbitMQ 4.3.6.
func TestPlainReason(t *testing.T) {
	t.Parallel()
	for reason, want := range map[string]string{
		"{resources_missing,\n    [{not_found,\n         {resource,<<\"v\">>,exchange,\n             <<\"order_events\">>}}]}": `resources missing, not found, exchange "order_events"`,
		"Validation failed\n\n[{<<\"max-size\">>,5}] are not recognised policy settings\n":                                     `Validation failed "max-size", 5 are not recognised policy settings`,
		"<<\"x\">> is not a valid message TTL":                            `"x" is not a valid message TTL`,
		"precondition_failed: invalid arg 'x-max-length' for queue 'a_b'": "precondition failed: invalid arg 'x-max-length' for queue 'a_b'",
		"badarg": "a field has a value or a type that the broker does not expect",
	} {
		if got := plainReason(reason); got != want {
			t.Errorf("%q: %s, want %s", reason, got, want)
		}
	}
}

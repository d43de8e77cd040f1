package profile

import (
	"errors"
	"math"
	"testing"
)

func TestWritingIsShownAndWhatDisturbsATerminalIsEscaped(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"می\u200cخواهم":                  "می\u200cخواهم",
		"👩\u200d👩\u200d👧 ❤\ufe0f\u200d🔥": "👩\u200d👩\u200d👧 ❤\ufe0f\u200d🔥",
		"1\u202f000\u00a0€ 漢字\u3000仮名":   "1\u202f000\u00a0€ 漢字\u3000仮名",
		"שלום\u200f!":                    "שלום\u200f!",
		`C:\u200c "quoted"`:              `C:\u200c "quoted"`,
		"a\nb\x1b[2J\u202ec\u2028\u2066": `a\nb\x1b[2J\u202ec\u2028\u2066`,
		"\xff\x7f\u0085":                 `\xff\x7f\u0085`,
	} {
		if got := Printable(text); got != want {
			t.Errorf("%+q is shown as %+q, want %+q", text, got, want)
		}
	}
}

func TestThresholdsParse(t *testing.T) {
	t.Parallel()
	for _, want := range []Threshold{
		{"latency_seconds.confirm.p99", "<", 0.05, "", "latency_seconds.confirm.p99<50ms", false},
		{"messages.parked", "==", 12, "", "messages.parked==12", false},
		{"rates.applied_per_second", ">=", 1000, "", "rates.applied_per_second >= 1e3", false},
		{"oldest_age_seconds.work.p99", "<=", 90, "", "oldest_age_seconds.work.p99<=1m30s", false},
		{"faults.0.storm.amplification", ">", -0.5, "", "faults.0.storm.amplification>-0.5", false},
		{"messages.parked_by_reason.bad-json", "==", 0, "", "messages.parked_by_reason.bad-json==0", false},
		{"retry_storm.outcome", "==", 0, "recovered", "retry_storm.outcome == recovered", false},
	} {
		got, err := ParseThreshold(want.Text)
		if err != nil || got != want {
			t.Errorf("%q is %+v with %v, want %+v", want.Text, got, err, want)
		}
	}
}

func TestWhatIsNoThresholdIsRefused(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"", "a", "a<", "<5", "a<b", "a=<5", "a!=5", "a<5<6", "a b<5", "a..b<5", ".a<5", "a.<5", "a<NaN", "a<inf", "a<0x10", "a<1s1", "a==5mins", "a==NaN", "a==inf", "a<stable", "a==a b"} {
		if _, err := ParseThreshold(text); !errors.Is(err, ErrThreshold) {
			t.Errorf("%q gave %v, want ErrThreshold", text, err)
		}
	}
}

func TestAThresholdHoldsByItsOperator(t *testing.T) {
	t.Parallel()
	for op, want := range map[string][3]bool{ // below, at, above
		"<": {true, false, false}, "<=": {true, true, false}, "==": {false, true, false}, ">=": {false, true, true}, ">": {false, false, true}, "": {},
	} {
		th := Threshold{Op: op, Value: 5}
		if got := [3]bool{th.Holds(4), th.Holds(5), th.Holds(6)}; got != want {
			t.Errorf("%q holds %v for 4, 5, 6; want %v", op, got, want)
		}
		if th.Holds(math.NaN()) {
			t.Errorf("%q holds for NaN", op)
		}
	}
}

func FuzzParseThreshold(f *testing.F) {
	f.Add("a.b<5ms")
	f.Add("a==")
	f.Fuzz(func(t *testing.T, text string) {
		if th, err := ParseThreshold(text); err == nil && (math.IsNaN(th.Value) || math.IsInf(th.Value, 0) || th.Path == "") {
			t.Errorf("%q is taken as %+v", text, th)
		}
	})
}

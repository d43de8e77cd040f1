package recording_test

import (
	"strings"
	"testing"

	"spillway/internal/input/recording"
)

func firstRate(text string) (float64, error) {
	traffic, err := recording.Read(strings.NewReader(text), "")
	if err != nil {
		return 0, err
	}
	return traffic.Intervals.Rates[0], nil
}

func TestRead_takesOtherNumbersAndLettersAsPartOfTheName(t *testing.T) {
	t.Parallel()
	for _, name := range []string{
		"HTTP 200 req/s", "req/s on port 8080", "freq/s", "keys/s", "k8s req/s", "Queue B msg/s", "req/s (5m average)", "msg/s 2000", "orders_per_second",
		`req/s {le=""1000""}`, "sum(rate(top_k_requests_total[5m]))", "req/s on m5.large", "kafka msg/s", "ms msg/s", "req/s of 10.1.0.100", "top 100 req/s",
	} {
		if got, err := firstRate(minutes(`"`+name+`"`, "1.5", "2.5", "2")); err != nil || got != 1.5 {
			t.Errorf("%s: %v, %v; want 1.5", name, got, err)
		}
	}
}

func TestRead_asksAboutWhatMayBeAScale(t *testing.T) {
	t.Parallel()
	for _, name := range []string{
		"req/s (1000)", "req/s 1,000", "req/s (1.000)", "req/s (1 000)", "1000s of req/s", "req/s ('000)", "req/s (000s)", "req/s / 1000", "req/s (1e3)",
		"req/s 10^6", "req/s (10³)", "10k req/s", "req/s (1M)", "req_per_s_1000", "Greq/s", "mreq/s", "Kireq/s", "m req/s", "req/s (lakhs)",
		"req/s (tens of thousands)", "10 thousand req/s", "req/s per million", "kreq/s (thousands)", "shard k orders req/s",
		"req/s (thousands)", "Thousand requests per second", "k rps", "req/s [K]", "req/s (x1000)", "req/s ×1,000", "req/s (x 10^3)", "req/s x1e3", "req/s (×10³)",
		"requests_per_second_thousands", "kilomessages/s", "kOrdersPerSecond",
		"kreq/s", "Kmsg/s", "HTTP 200 kreq/s", "Mreq/s", "M msg/s", "msg/s in millions", "req/s (x1,000,000)", "Mio. msg/s",
	} {
		if got, err := firstRate(minutes(`"`+name+`"`, "1.5", "2.5", "2")); err == nil || !strings.Contains(err.Error(), "scale the values?") {
			t.Errorf("%s: %v, %v; want a question", name, got, err)
		}
	}
}

func TestRead_appliesTheScaleOfAUnit(t *testing.T) {
	t.Parallel()
	if got, err := firstRate(minutes("Published", "10.5 kreq/s", "50 kreq/s", "900 req/s")); err != nil || got != 10_500 {
		t.Errorf("in the cells: %v, %v", got, err)
	}
	if _, err := firstRate(matrix(`{"unit":"kreq/s"}`, ratePoints)); err == nil || !strings.Contains(err.Error(), ":2=1000msg/s") {
		t.Errorf("in a label: %v", err)
	}
	if _, err := firstRate(minutes("Published", "1.5 Greq/s", "2 Greq/s", "1 Greq/s")); err == nil {
		t.Error("an unknown prefix in the cells is ignored")
	}
}

package recording_test

import (
	"strings"
	"testing"

	"spillway/internal/input/recording"
)

func firstRate(text string) (float64, error) {
	traffic, err := recording.Read(strings.NewReader(text))
	if err != nil {
		return 0, err
	}
	return traffic.Intervals.Rates[0], nil
}

func TestRead_appliesTheScaleInAName(t *testing.T) {
	t.Parallel()
	for scale, names := range map[float64][]string{
		1: {
			"HTTP 200 req/s", "req/s on port 8080", "freq/s", "keys/s", "k8s req/s", "Queue B msg/s", "req/s (5m average)", "msg/s 2000", "orders_per_second",
			`req/s {le=""1000""}`, "sum(rate(top_k_requests_total[5m]))", "req/s on m5.large", "kafka msg/s", "ms msg/s", "req/s of 10.1.0.100", "top 100 req/s",
		},
		1e3: {
			"req/s (thousands)", "Thousand requests per second", "kreq/s", "Kmsg/s", "k rps", "req/s [K]", "req/s (x1000)", "req/s ×1,000", "req/s (x 10^3)",
			"req/s x1e3", "req/s (×10³)", "HTTP 200 kreq/s", "kOrdersPerSecond", "requests_per_second_thousands", "kilomessages/s",
		},
		1e6: {"Mreq/s", "M msg/s", "msg/s in millions", "req/s (x1,000,000)", "Mio. msg/s"},
	} {
		for _, name := range names {
			if got, err := firstRate(minutes(`"`+name+`"`, "1.5", "2.5", "2")); err != nil || got != 1.5*scale {
				t.Errorf("%s: %v, %v; want %v", name, got, err, 1.5*scale)
			}
		}
	}
}

func TestRead_asksAboutWhatMayBeAScale(t *testing.T) {
	t.Parallel()
	for _, name := range []string{
		"req/s (1000)", "req/s 1,000", "req/s (1.000)", "req/s (1 000)", "1000s of req/s", "req/s ('000)", "req/s (000s)", "req/s / 1000", "req/s (1e3)",
		"req/s 10^6", "req/s (10³)", "10k req/s", "req/s (1M)", "req_per_s_1000", "Greq/s", "mreq/s", "Kireq/s", "m req/s", "req/s (lakhs)",
		"req/s (tens of thousands)", "10 thousand req/s", "req/s per million", "kreq/s (thousands)", "shard k orders req/s",
	} {
		if got, err := firstRate(minutes(`"`+name+`"`, "1.5", "2.5", "2")); err == nil || !strings.Contains(err.Error(), "scale the values?") {
			t.Errorf("%s: %v, %v; want a question", name, got, err)
		}
	}
}

func TestRead_appliesTheScaleOfAUnit(t *testing.T) {
	t.Parallel()
	for _, text := range []string{minutes("Published", "10.5 kreq/s", "50 kreq/s", "20 kreq/s"), matrix(`{"unit":"kreq/s"}`, ratePoints)} {
		if got, err := firstRate(text); err != nil || got != 10_500 {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
	if _, err := firstRate(minutes("kreq/s", "1.5K", "900", "2K")); err == nil || !strings.Contains(err.Error(), "remove one of the scales") {
		t.Errorf("a scale in the name and in the cells: %v", err)
	}
}

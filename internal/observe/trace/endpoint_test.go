package trace_test

import (
	"strings"
	"testing"

	"spillway/internal/observe/trace"
)

func TestParseEndpoint(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"http://127.0.0.1:4318":            "http://127.0.0.1:4318/v1/traces",
		"http://127.0.0.1:4318/":           "http://127.0.0.1:4318/v1/traces",
		"https://traces.test/otlp":         "https://traces.test/otlp/v1/traces",
		"https://traces.test/v1/traces":    "https://traces.test/v1/traces",
		"HTTP://[::1]:4318":                "http://[::1]:4318/v1/traces",
		"http://traces.test:4318/a%2Fb/c/": "http://traces.test:4318/a%2Fb/c/v1/traces",
	} {
		got, err := trace.ParseEndpoint(text, func(string) string { return "" })
		if err != nil || got.String() != want {
			t.Errorf("%s: %v, %v; want %s", text, got, err, want)
		}
	}
}

func TestParseEndpoint_invalidAddress(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"":                                "must begin with http",
		"127.0.0.1:4318":                  "must begin with http",
		"grpc://h:4317":                   "must begin with http",
		"http://":                         "no host",
		"http://:4318":                    "no host",
		"http://h:0":                      "port",
		"http://h:65536":                  "port",
		"http://h:":                       "port",
		"http://h:s3cret":                 "invalid address",
		"http://h/%zzs3cret":              "invalid address",
		"http://h\n/s3cret":               "invalid address",
		"http://user:s3cret@h:4318":       "$OTEL_EXPORTER_OTLP_HEADERS",
		"http://user:s3c/ret@h":           "$OTEL_EXPORTER_OTLP_HEADERS",
		"http://s3cret@h":                 "$OTEL_EXPORTER_OTLP_HEADERS",
		"https://h/otlp?api-key=s3cret":   "$OTEL_EXPORTER_OTLP_HEADERS",
		"https://h/otlp#s3cret":           "$OTEL_EXPORTER_OTLP_HEADERS",
		"https://user:s3cret@h/otlp?a=b#": "$OTEL_EXPORTER_OTLP_HEADERS",
	} {
		_, err := trace.ParseEndpoint(text, func(string) string { return "" })
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3c") {
			t.Errorf("%q: %v; want one with %q and without the secret", text, err, want)
		}
	}
}

func TestParseEndpoint_invalidHeader(t *testing.T) {
	t.Parallel()
	for list, want := range map[string]string{
		"s3cret":                   "header 1",
		"a=b,s3cret":               "header 2",
		"a=b,,Bearer s3cret=x":     "header 3",
		"=s3cret":                  "header 1",
		"a=s3cret%zz":              "header 1",
		"a=s3cret%0d%0aevil:%20me": "header 1",
	} {
		_, err := trace.ParseEndpoint("http://h", func(name string) string {
			return map[string]string{"OTEL_EXPORTER_OTLP_HEADERS": list}[name]
		})
		if err == nil || !strings.Contains(err.Error(), "$OTEL_EXPORTER_OTLP_HEADERS: "+want) || strings.Contains(err.Error(), "s3c") {
			t.Errorf("%q: %v; want one with %q and without the secret", list, err, want)
		}
	}
}

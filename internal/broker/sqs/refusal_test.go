package sqs_test

import (
	"errors"
	"testing"
	"time"

	"spillway/internal/broker/admin"
	"spillway/internal/broker/brokertest"
	"spillway/internal/broker/sqs"
	"spillway/internal/broker/topology"
	"spillway/internal/testutil/must"
	"spillway/internal/testutil/porttest"
)

func openAt(uri string) (admin.Broker, error) {
	return sqs.Open(sqs.Config{URIs: []string{uri}}, sqs.Options{})
}

func TestPlan_unsupportedSettings(t *testing.T) {
	t.Parallel()
	b := must.Get(openAt("sqs+http://" + porttest.Closed(t)))(t)
	brokertest.CheckRefusals(t, b, sqs.Product, map[string]brokertest.Refusal{
		"a limit":                  {Change: func(s *topology.Settings) { s.MaxLength = 5 }, Advice: "use 0"},
		"a time in parking":        {Change: func(s *topology.Settings) { s.ParkingRetention = time.Hour }, Advice: "use 0"},
		"a part of a second":       {Change: func(s *topology.Settings) { s.TimeScale = 0.5 }, Advice: "a tier has 500ms"},
		"a delay above 15 minutes": {Change: func(s *topology.Settings) { s.Tiers = []time.Duration{16 * time.Minute} }, Advice: "up to 15m0s"},
		"a part of a second as returned": {Change: func(s *topology.Settings) {
			s.Strategy, s.DelayedRetryType, s.TimeScale = topology.DelayedRetry, topology.DelayAll, 0.5
		}, Advice: "whole seconds"},
	})
}

func TestOpen_addresses(t *testing.T) {
	t.Parallel()
	brokertest.CheckURIParsing(t, "sqs+https", sqs.ErrBadURI, openAt, map[string]string{
		"sqs+http://127.0.0.1:9324":                            "127.0.0.1",
		"sqs+https://KEY:p%2Fss@queues.test?region=eu-north-1": "queues.test",
		"sqs+http://[::1]:9324/":                               "::1",
		"sqs+https://KEY:secret@host?region=a&profile=b":       "",
		"https://KEY:secret@host":                              "",
	})
	if _, err := sqs.New(sqs.Config{URIs: []string{"sqs+http://a.test", "sqs+http://b.test"}}); !errors.Is(err, sqs.ErrBadURI) {
		t.Errorf("two addresses: %v", err)
	}
}

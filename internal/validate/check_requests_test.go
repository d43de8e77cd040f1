package validate

import (
	"strings"
	"testing"

	"spillway/internal/profile"
	"spillway/internal/result"
)

func TestCheckRun_partsAndRepeatsOfRequests(t *testing.T) {
	t.Parallel()
	type change = func(*result.Result, *profile.Profile)
	finds := func(r *result.Result, severity result.Severity, code string) {
		r.Findings = append(r.Findings, result.Finding{Severity: severity, Code: code, What: code})
	}
	repeats := func(idempotent bool, second *int64) change {
		return func(r *result.Result, p *profile.Profile) {
			p.Faults, p.Request.Idempotent, r.Requests.SecondOrders = []profile.Fault{{Kind: profile.FaultRepeatedRequest}}, idempotent, second
			if result.OrZero(second) > 0 {
				finds(r, result.Error, result.CodeSecondOrder)
			}
		}
	}
	broken := func(r *result.Result, _ *profile.Profile) {
		q := r.Requests
		q.OrdersFrom, q.Accepted, q.Unknown, q.BrokenOnReuse = result.OrdersFromResponses, 8, 1, 1
		finds(r, result.Warning, result.CodeConnectionReused)
	}
	undecided := func(r *result.Result, _ *profile.Profile) {
		r.Publish.OrdersWithoutEvent, r.Publish.EventsWithoutOrder = nil, nil
		finds(r, result.Error, result.CodeRequestUndecided)
	}
	for want, change := range map[string]change{
		"events pass: each of 9 orders has its events; arrival not checked for a/b": func(r *result.Result, _ *profile.Profile) { r.Requests.UncheckedRoutes = []string{"a/b"} },

		"events unknown: request-undecided":      undecided,
		"phantoms unknown: request-undecided":    undecided,
		"events unknown: connection-reused":      broken,
		"responses unknown: connection-reused":   broken,
		"responses pass: 0 requests":             func(r *result.Result, _ *profile.Profile) { r.Requests.Accepted, r.Requests.Refused = 5, 4 },
		"responses fail: 4 of 9":                 func(r *result.Result, _ *profile.Profile) { r.Requests.Accepted, r.Requests.Rejected = 5, 4 },
		"repeats not_applicable: only failed":    repeats(false, nil),
		"repeats unknown: that needs commits":    repeats(true, nil),
		"repeats pass: no repeated request":      repeats(true, new(int64)),
		"repeats fail: second-order":             repeats(true, new(int64(1))),
		"acceptance unknown: set service.commit": func(r *result.Result, _ *profile.Profile) { r.Requests.AcceptedWithoutOrder = nil },
	} {
		none := new(int64)
		p := &profile.Profile{Request: profile.Request{URL: "http://127.0.0.1/"}, Expect: profile.Expect{ConfirmedShortage: none}}
		r := &result.Result{
			Messages: result.Messages{Offered: 9}, Publish: result.Publish{OrdersWithoutEvent: none, EventsWithoutOrder: none},
			Requests: &result.Requests{EndsAtQueue: true, Accepted: 9, Published: 9, AcceptedWithoutOrder: none},
		}
		change(r, p)
		c := CheckRun(r, p).Named(strings.Fields(want)[0])
		if got := c.Name + " " + string(c.Status) + ": " + c.Evidence; !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

package remotewrite

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
)

// ErrCredentialsInURL is returned by New for a URL with a user or password.
var ErrCredentialsInURL = errors.New("the URL must not contain credentials")

// ErrTooOld is returned when the receiver rejects samples for their age.
var ErrTooOld = errors.New("the samples are too old for the receiver")

// errOutOfOrder is returned when the receiver already has later samples of a series. Every series
// carries the run id, so that run has been sent before.
var errOutOfOrder = errors.New("the receiver already has samples of this run")

var errSlow = errors.New("timeout waiting for the receiver; check its load and the network")

// The protocol has no error codes, so these rejections can be recognised only by their text.
var (
	tooOld     = regexp.MustCompile(`(?i)too[ -]old|out of bounds|too[ -]far[ -]in[ -](the )?past`)
	outOfOrder = regexp.MustCompile(`(?i)out of order sample|sample-out-of-order|duplicate sample`)
)

func networkError(err error) error {
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return fmt.Errorf("%w; for a private CA, set $SSL_CERT_FILE", err)
	}
	return fmt.Errorf("%w; check the URL, and that the receiver is running", err)
}

// responseError returns nil for a response that confirms a write.
func responseError(status int, html bool, body string) error {
	text := fmt.Sprintf("HTTP %d %s", status, http.StatusText(status))
	if line, _, _ := strings.Cut(strings.TrimSpace(body), "\n"); line != "" && !html {
		text += fmt.Sprintf(" %q", line)
	}
	switch {
	case status/100 == 2 && html && body != "":
		return fmt.Errorf("%s with a web page, such as a login form; give the URL of the remote write endpoint", text)
	case status/100 == 2:
		return nil
	case status/100 == 4 && tooOld.MatchString(body):
		return fmt.Errorf(`%w (%s); set the receiver's out_of_order_time_window to more than their age, or backfill with `+
			`"spillway report --format openmetrics" and "promtool tsdb create-blocks-from openmetrics"`, ErrTooOld, text)
	case status/100 == 4 && outOfOrder.MatchString(body):
		return fmt.Errorf("%w (%s); send each run once", errOutOfOrder, text)
	default:
		return fmt.Errorf("%s; %s", text, remedy(status))
	}
}

func remedy(status int) string {
	const checkCredentials = "check $SPILLWAY_REMOTE_WRITE_USERNAME and _PASSWORD, or _TOKEN, and _TENANT"
	switch {
	case status == http.StatusNotFound, status == http.StatusMethodNotAllowed:
		return "start Prometheus with --web.enable-remote-write-receiver, and check the path: /api/v1/write, or /api/v1/push for Mimir"
	case status == http.StatusUnauthorized:
		return checkCredentials
	case status == http.StatusForbidden:
		return checkCredentials + "; a receiver that needs AWS SigV4 needs a signing proxy, see docs/guides/monitoring.md"
	case status == http.StatusTooManyRequests:
		return "raise the receiver's ingestion limit, or --remote-write-interval"
	case status/100 == 3:
		return "redirects are not followed, so give the final URL"
	default:
		return "see the receiver's log"
	}
}

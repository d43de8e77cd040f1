// Package upload sends a directory as one archive to a presigned URL, such as those of Amazon S3
// and Google Cloud Storage, with a single HTTP PUT.
package upload

import (
	"errors"
	"net/url"
	"strconv"
	"time"

	"spillway/internal/sys/address"
)

// Target is a presigned URL. It grants write access, so messages and errors show only its host.
type Target struct {
	url     *url.URL
	expiry  time.Time     // zero if the URL states no expiry
	backoff time.Duration // delay before the first retry; doubles each time
}

// Errors for invalid URLs. None includes the URL.
var (
	errInvalidURL    = errors.New("invalid URL; want one presigned for PUT, such as https://bucket.s3.region.amazonaws.com/run.tar.gz?X-Amz-Signature=abc")
	errPlainHTTP     = errors.New("plain HTTP would expose the files and the signed URL; use https://")
	errNoSignature   = errors.New("the URL has no signature; quote it, since a shell cuts it off at an unquoted &")
	errHeaders       = errors.New("the URL was signed with extra headers; sign only the host header, without a content type")
	errInvalidExpiry = errors.New("the URL has no valid expiry time; check that it was not changed after signing")
)

// Parse parses a presigned URL. It checks the signature parameters against the request that Send
// makes, because the server would reject them only after the run.
func Parse(text string) (*Target, error) {
	u, err := url.Parse(text)
	switch {
	case err != nil || !address.IsHTTP(u) || u.Hostname() == "":
		return nil, errInvalidURL
	case u.Scheme == "http" && !address.IsLoopback(u.Hostname()):
		return nil, errPlainHTTP
	}
	t := &Target{url: u, backoff: initialBackoff}
	t.expiry, err = signatureExpiry(u.Query())
	return t, err
}

// signatureExpiry returns when a presigned URL expires. It understands AWS Signature Version 4, its
// Google Cloud Storage equivalent, and the older scheme of both.
func signatureExpiry(q url.Values) (time.Time, error) {
	for _, prefix := range []string{"X-Amz-", "X-Goog-"} {
		if !q.Has(prefix + "Algorithm") {
			continue
		}
		signedAt, err := time.Parse("20060102T150405Z", q.Get(prefix+"Date"))
		seconds, expiresErr := strconv.ParseUint(q.Get(prefix+"Expires"), 10, 31)
		switch {
		case !q.Has(prefix + "Signature"):
			return time.Time{}, errNoSignature
		case q.Get(prefix+"SignedHeaders") != "host":
			return time.Time{}, errHeaders
		case err != nil || expiresErr != nil:
			return time.Time{}, errInvalidExpiry
		}
		return signedAt.Add(time.Duration(seconds) * time.Second), nil
	}
	if end, err := strconv.ParseInt(q.Get("Expires"), 10, 64); err == nil && q.Has("Signature") {
		return time.Unix(end, 0).UTC(), nil
	}
	return time.Time{}, nil
}

// Host returns the host name of the URL.
func (t *Target) Host() string { return t.url.Hostname() }

// Expiry returns when the URL expires, or the zero time if it does not say.
func (t *Target) Expiry() time.Time { return t.expiry }

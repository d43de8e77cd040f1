// Package upload puts a folder, as one archive, to an address that was signed for it: the presigned addresses of Amazon S3, Google Cloud Storage and
// others, which take one HTTP PUT.
package upload

import (
	"errors"
	"net/url"
	"strconv"
	"time"

	"spillway/internal/input/address"
)

// Target is an address that takes one archive. Whoever knows it can write there, so no text or error shows more of it than its host.
type Target struct {
	url   *url.URL
	until time.Time     // it takes nothing later; zero when it does not say
	pause time.Duration // before the second try; then twice as long each time
}

// Errors of an address. None holds any of its text.
var (
	errAddress = errors.New("this is no address; want one that was signed for a PUT, such as https://bucket.s3.region.amazonaws.com/run.tar.gz?X-Amz-Signature=abc")
	errPlain   = errors.New("others could read the files and the address on their way; want one that begins with https://")
	errTorn    = errors.New("the address has no signature: it was cut off, as a shell does at a & outside quotation marks")
	errHeaders = errors.New("the address was signed with headers that are not known here; sign it with host as the only one, so without a content type")
	errExpires = errors.New("the address does not say until when it can be used; was it changed after it was signed?")
)

// Parse reads an address. What a signature says of itself is held to what Send does, since the storage looks at it only when the run is over.
func Parse(text string) (*Target, error) {
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Hostname() == "" || u.Scheme != "https" && u.Scheme != "http":
		return nil, errAddress
	case u.Scheme == "http" && !address.IsLoopback(u.Hostname()):
		return nil, errPlain
	}
	t := &Target{url: u, pause: firstPause}
	t.until, err = signedUntil(u.Query())
	return t, err
}

// signedUntil returns until when a signed address can be used. The parameters are those of AWS Signature Version 4, which Google Cloud Storage has
// under names of its own, and of the older kind of both.
func signedUntil(q url.Values) (time.Time, error) {
	for _, its := range []string{"X-Amz-", "X-Goog-"} {
		if !q.Has(its + "Algorithm") {
			continue
		}
		from, err := time.Parse("20060102T150405Z", q.Get(its+"Date"))
		seconds, notNumber := strconv.ParseUint(q.Get(its+"Expires"), 10, 31)
		switch {
		case !q.Has(its + "Signature"):
			return time.Time{}, errTorn
		case q.Get(its+"SignedHeaders") != "host":
			return time.Time{}, errHeaders
		case err != nil || notNumber != nil:
			return time.Time{}, errExpires
		}
		return from.Add(time.Duration(seconds) * time.Second), nil
	}
	if end, err := strconv.ParseInt(q.Get("Expires"), 10, 64); err == nil && q.Has("Signature") {
		return time.Unix(end, 0).UTC(), nil
	}
	return time.Time{}, nil
}

// Host returns the host of the address.
func (t *Target) Host() string { return t.url.Hostname() }

// Until returns when the address ends to take anything; zero when it does not say.
func (t *Target) Until() time.Time { return t.until }

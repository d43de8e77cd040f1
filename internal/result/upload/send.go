package upload

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"time"
)

// A storage that is busy is asked again, for ten minutes in all at most.
const (
	tries      = 4
	tryTimeout = 2 * time.Minute // an archive has some megabytes
	firstPause = time.Second
)

// Send puts the folder to the address as an archive (.tar.gz), in which it has a name.
func (t *Target) Send(ctx context.Context, dir, name string) error {
	archive, err := packed(dir, name)
	if err != nil {
		return fmt.Errorf("pack %s: %w", dir, err)
	}
	defer archive.Close()
	client := newClient()
	defer client.CloseIdleConnections()
	pause := t.pause
	for try := 1; ; try++ {
		err := t.put(ctx, client, archive)
		if err == nil || try == tries || ctx.Err() != nil || !mayPass(err) {
			return err
		}
		select {
		case <-time.After(pause):
			pause *= 2
		case <-ctx.Done():
			return fmt.Errorf("%w; before that, %w", context.Cause(ctx), err)
		}
	}
}

// newClient follows nobody to another host: that would be one which the user did not name, and a signature is for one host.
func newClient() *http.Client {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.DisableCompression = true // it is a header more
	return &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// put tries it once. There is a length, without which S3 takes nothing, and no header that could be missing in the signature, such as a type.
func (t *Target) put(ctx context.Context, client *http.Client, archive *os.File) error {
	info, err := archive.Stat()
	if err != nil {
		return err
	}
	trying, cancel := context.WithTimeout(ctx, tryTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(trying, http.MethodPut, t.url.String(), io.NewSectionReader(archive, 0, info.Size()))
	if err != nil {
		return errAddress
	}
	request.ContentLength = info.Size()
	request.Header.Set("Expect", "100-continue") // so that a refusal is heard, and not the end of a connection on which nobody reads any more
	response, err := client.Do(request)
	if err != nil {
		return unanswered(ctx, trying, err)
	}
	defer response.Body.Close()
	if response.StatusCode/100 == 2 {
		return nil
	}
	text, _ := io.ReadAll(io.LimitReader(response.Body, answerBytes)) // what there is of it
	return &refusal{response.StatusCode, text}
}

// unanswered says why there is no answer. An error of the client has the whole address.
func unanswered(ctx, trying context.Context, err error) error {
	if where, is := errors.AsType[*url.Error](err); is {
		err = where.Err
	}
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case trying.Err() != nil:
		return fmt.Errorf("it did not take the archive within %v", tryTimeout)
	default:
		return err
	}
}

// answerBytes bounds what is read of an answer.
const answerBytes = 64 << 10

// refusal is an answer that is no success.
type refusal struct {
	status int
	text   []byte
}

// code is where S3 and Google Cloud Storage say what was wrong. Beside it they repeat what was signed, which nobody else should read.
var code = regexp.MustCompile(`<Code>([A-Za-z]{1,64})</Code>`)

// Error implements error.
func (r *refusal) Error() string {
	said := fmt.Sprintf("it answered %d %s", r.status, http.StatusText(r.status))
	if found := code.FindSubmatch(r.text); found != nil {
		said += fmt.Sprintf(" (%s)", found[1])
	}
	switch {
	case r.status/100 == 3:
		said += "; sign an address of the host that has the bucket, such as that of its region"
	case r.status == http.StatusForbidden:
		said += "; was the address signed for a PUT, by somebody who may write there?"
	}
	return said
}

// mayPass reports whether another try may do better: after lost connections, and answers that are about the moment.
func mayPass(err error) bool {
	r, is := errors.AsType[*refusal](err)
	return !is || r.status/100 == 5 || r.status == http.StatusTooManyRequests || r.status == http.StatusRequestTimeout ||
		bytes.Contains(r.text, []byte("<Code>RequestTimeout</Code>")) // S3 sends it with status 400, and its SDK retries it
}

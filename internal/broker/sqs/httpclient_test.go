package sqs

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	api "github.com/aws/aws-sdk-go-v2/service/sqs"

	"spillway/internal/testutil/must"
)

// bodyKeeper responds to every request, and keeps its body.
type bodyKeeper struct{ body io.Reader }

func (k *bodyKeeper) RoundTrip(r *http.Request) (*http.Response, error) {
	k.body = r.Body
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: io.NopCloser(strings.NewReader("{}"))}, nil
}

// net/http copies what follows Content-Length to io.Discard, possibly after the SDK has closed the
// body, and closes the connection if that fails.
func TestNewHTTPClient_closedBodyReadsAsEmpty(t *testing.T) {
	t.Parallel()
	transport := &bodyKeeper{}
	c := api.New(api.Options{BaseEndpoint: aws.String("http://127.0.0.1"), Region: "local", HTTPClient: newHTTPClient(transport)})
	must.Get(c.ListQueues(t.Context(), &api.ListQueuesInput{}))(t)
	if n, err := io.Copy(io.Discard, transport.body); n != 0 || err != nil {
		t.Errorf("copied %d bytes of a closed body, with error %v", n, err)
	}
}

package auditor

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// readStreams records the messages in JetStream's streams, and leaves them there. A message stays
// in its stream until it is acked, and is readable even while delivered. So held, the number of
// messages that the audit cannot read, is always 0.
func (ev evidence) readStreams(ctx context.Context, r Run) (held int64, err error) {
	conn, err := connectToNATS(r)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	api, err := jetstream.New(conn)
	if err != nil {
		return 0, err
	}
	streams := api.StreamNames(ctx, jetstream.WithStreamListSubject(r.Scope+".>"))
	for name := range streams.Name() {
		if err := ev.readStream(ctx, r, api, name); err != nil {
			return 0, fmt.Errorf("stream %s: %w", name, err)
		}
	}
	return 0, streams.Err()
}

func connectToNATS(r Run) (*nats.Conn, error) {
	uri, err := url.Parse(r.NATS)
	if err != nil {
		return nil, errors.New("invalid NATS address") // the parser's error contains the password
	}
	options := []nats.Option{nats.Name("spillway auditor"), nats.Timeout(readTimeout), nats.NoReconnect(), nats.IgnoreDiscoveredServers()}
	if r.TLS != nil {
		options = append(options, nats.Secure(r.TLS))
	}
	if uri.Query().Get("tls_first") == "true" {
		options = append(options, nats.TLSHandshakeFirst())
	}
	if password, _ := uri.User.Password(); uri.User != nil && password == "" { // a user without a password is a token
		uri.User = url.User(uri.User.Username())
	}
	if r.CredentialsFile != "" {
		login, err := natsLogin(r.CredentialsFile)
		if err != nil {
			return nil, err
		}
		uri.User = nil
		options = append(options, login)
	}
	return nats.Connect(uri.String(), options...)
}

// natsLogin reads a .creds file or an nkey seed.
func natsLogin(file string) (nats.Option, error) {
	text, err := os.ReadFile(file)
	isCredsFile := bytes.Contains(text, []byte("JWT")) && bytes.Contains(text, []byte("---"))
	if err != nil || isCredsFile {
		return nats.UserCredentialBytes(text), err
	}
	return nats.NkeyOptionFromSeed(file)
}

// readStream records the messages of a stream in order. A delayed message that becomes due
// meanwhile is not missed: it reappears at the end of the stream.
func (ev evidence) readStream(ctx context.Context, r Run, api jetstream.JetStream, name string) error {
	stream, err := api.Stream(ctx, name)
	if err != nil {
		return err
	}
	for next := uint64(1); ; {
		m, err := stream.GetMsg(ctx, next, jetstream.WithGetMsgSubject(r.Scope+".>")) // the first message at or after next
		if errors.Is(err, jetstream.ErrMsgNotFound) {
			return nil
		}
		if err != nil {
			return err
		}
		ev.readMessage(r, m)
		next = m.Sequence + 1
	}
}

// readMessage records a message of the run. The second token of its subject is its queue name, with
// dots replaced by dashes.
func (ev evidence) readMessage(r Run, m *jetstream.RawStreamMsg) {
	words := strings.SplitN(m.Subject, ".", 3)
	i := slices.IndexFunc(r.Queues, func(queue string) bool { return strings.ReplaceAll(queue, ".", "-") == words[1] })
	seq, err := strconv.ParseInt(m.Header.Get("x-seq"), 10, 64)
	if i >= 0 && err == nil && m.Header.Get("x-run") == r.ID {
		ev.foundIn(r, r.Queues[i], seq)
	}
}

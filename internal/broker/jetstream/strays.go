package jetstream

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"spillway/internal/broker/admin"
)

// maxStrays is how many of a stream's latest messages are searched, with one request each. A stream
// with so many that hold no missing id belongs to someone else.
const maxStrays = 1000

// searchStreams reads what other streams have received since the run's own was created. All times
// are the server's.
func (ns *namespace) searchStreams(ctx context.Context, strays *admin.Strays) error {
	c, api, err := ns.client.open(ctx)
	if err != nil {
		return err
	}
	work, err := openStream(ctx, c, api, ns.Scope())
	if err != nil {
		return apiError(c, "get info of the run's stream", err)
	}
	since := work.CachedInfo().Created
	var written []*jetstream.StreamInfo
	streams := api.ListStreams(ctx)
	for info := range streams.Info() {
		if !info.State.LastTime.Before(since) && mayHoldStrays(&info.Config) {
			written = append(written, info)
		}
	}
	if err := streams.Err(); err != nil {
		return apiError(c, "list streams", err)
	}
	for _, info := range written {
		place, own := "stream "+info.Config.Name, info.Created.After(since)
		err := ns.eachSince(ctx, info, since, func(m *jetstream.RawStreamMsg) { strays.Add(place, own, partsOf(m)...) })
		if err != nil && own {
			strays.Suspect(place)
		}
	}
	return ctx.Err()
}

func partsOf(m *jetstream.RawStreamMsg) [][]byte {
	parts := [][]byte{[]byte(m.Subject), m.Data}
	for _, values := range m.Header {
		parts = append(parts, []byte(strings.Join(values, " ")))
	}
	return parts
}

// mayHoldStrays excludes the streams that a run created, and those behind key-value buckets, in
// which a service may claim the ids of messages that it then loses.
func mayHoldStrays(stream *jetstream.StreamConfig) bool {
	return stream.Metadata[nonceMetadataKey] == "" && !strings.HasPrefix(stream.Name, "KV_")
}

// eachSince visits the latest messages of a stream, newest first. It uses no consumer, so the
// stream's users notice nothing.
func (ns *namespace) eachSince(ctx context.Context, info *jetstream.StreamInfo, since time.Time, visit func(*jetstream.RawStreamMsg)) error {
	c, api, err := ns.client.open(ctx) // a permission violation has ended the previous connection
	if err != nil {
		return err
	}
	stream, err := openStream(ctx, c, api, info.Config.Name)
	if err != nil {
		return err
	}
	for seq := info.State.LastSeq; seq >= max(1, info.State.FirstSeq) && info.State.LastSeq-seq < maxStrays; seq-- {
		m, err := stream.GetMsg(ctx, seq)
		if errors.Is(err, jetstream.ErrMsgNotFound) {
			continue
		}
		if err != nil || m.Time.Before(since) {
			return err
		}
		visit(m)
	}
	return nil
}

// SetOutputs implements admin.Searching. Only the declared ones count, since a stream can mix output with dead letters.
func (ns *namespace) SetOutputs(outputs admin.Outputs) {
	ns.outputs = admin.Outputs{Declared: outputs.Declared}
}

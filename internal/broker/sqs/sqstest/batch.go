package sqstest

import (
	"context"
	"crypto/md5"
	"crypto/rand"
	"encoding/hex"
	"net/http"
	"strings"
)

// handleBatch applies the faults to each entry of a batch request, and forwards the entries that neither
// fail nor are dropped.
func (p *Proxy) handleBatch(ctx context.Context, f *Faults, action string, request object) (out response, err error) {
	sends := action == "SendMessageBatch"
	standard := !isFIFO(request)
	var kept, twice, failed, dropped []any
	for _, item := range listOf(request["Entries"]) {
		entry, _ := item.(object)
		switch {
		case p.inject("FailSends", sends && chance(f.FailSends)), p.inject("FailEntries", !sends && chance(f.FailEntries)):
			failed = append(failed, object{"Id": entry["Id"], "Code": "InternalError", "Message": "We encountered an internal error.", "SenderFault": false})
		case sends && p.drops(f, entry):
			dropped = append(dropped, confirmation(entry))
		case p.inject("Duplicate", sends && standard && chance(f.Duplicate)):
			kept, twice = append(kept, entry), append(twice, entry)
		default:
			kept = append(kept, entry)
		}
	}
	out = response{http.StatusOK, object{}}
	for _, entries := range [][]any{twice, kept} { // duplicates go first, so that the client gets the response for kept
		if len(entries) == 0 {
			continue
		}
		if out, err = p.forward(ctx, action, object{"QueueUrl": request["QueueUrl"], "Entries": entries}); err != nil || out.status != http.StatusOK {
			return out, err
		}
	}
	out.body["Successful"] = append(listOf(out.body["Successful"]), dropped...)
	out.body["Failed"] = append(listOf(out.body["Failed"]), failed...)
	return out, nil
}

func isFIFO(request object) bool { return strings.HasSuffix(urlOf(request), ".fifo") }

func listOf(value any) []any {
	list, _ := value.([]any)
	return list
}

// maxDelaySeconds is the longest valid delay of a message, in seconds.
const maxDelaySeconds = 900

// drops reports whether to drop a message: the first Faults.Drop delayed messages are lost.
func (p *Proxy) drops(f *Faults, entry object) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if delay, _ := entry["DelaySeconds"].(float64); delay == 0 || delay > maxDelaySeconds || p.injected["Drop"] >= f.Drop {
		return false
	}
	p.injected["Drop"]++
	return true
}

// confirmation fakes the result of a successful send. It includes the body's digest, because the
// SDK checks that.
func confirmation(entry object) object {
	body, _ := entry["MessageBody"].(string)
	digest := md5.Sum([]byte(body))
	return object{"Id": entry["Id"], "MessageId": rand.Text(), "MD5OfMessageBody": hex.EncodeToString(digest[:])}
}

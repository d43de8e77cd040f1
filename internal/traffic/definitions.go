package traffic

import (
	"bytes"
	"encoding/json"
	"regexp"

	"spillway/internal/broker/topology"
	"spillway/internal/input/textfile"
)

// keptDefinitions is the copy of a RabbitMQ definitions export that is stored with a run. It omits
// users, permissions, other virtual hosts and all parameters but operator policies, since those hold
// credentials. Unless it is edited, it counts as having the checksum of the original, so stored
// results and baselines still match.
type keptDefinitions struct {
	Origin *origin `json:"spillway,omitempty"`

	// These fields are in the order in which topology.UsedParts writes them, because origin.Parts
	// is a checksum of that text.
	Bindings   json.RawMessage `json:"bindings"`
	Exchanges  json.RawMessage `json:"exchanges"`
	Parameters json.RawMessage `json:"parameters,omitempty"`
	Policies   json.RawMessage `json:"policies"`
	Queues     json.RawMessage `json:"queues"`
}

type origin struct {
	Original string `json:"original_sha256"` // hash of the original file
	Parts    string `json:"parts_sha256"`    // hash of the rest of the copy, as compact JSON
}

var checksumPattern = regexp.MustCompile(`^[0-9a-f]{64}$`)

func readDefinitions(path string) (File, error) {
	r, err := readText(path)
	r.isDefinitions = true
	r.reread = readDefinitions
	text := textfile.Bytes(r.text)
	if err != nil || !bytes.Contains(text, []byte("original_sha256")) {
		return r, err
	}

	var kept keptDefinitions
	isKeptCopy := json.Unmarshal(text, &kept) == nil && kept.Origin != nil
	if !isKeptCopy {
		return r, nil
	}
	from := kept.Origin
	kept.Origin = nil
	parts, err := json.Marshal(kept)
	if checksum(parts) == from.Parts && checksumPattern.MatchString(from.Original) {
		r.SHA256 = from.Original
		r.isReducedCopy = true
	}
	return r, err
}

// keptDefinitions returns the copy to store for the service that consumes queue.
func (f *File) keptDefinitions(queue string) ([]byte, error) {
	parts, err := topology.UsedParts(textfile.Bytes(f.text), queue)
	if err != nil {
		return nil, err
	}
	kept := keptDefinitions{Origin: &origin{Original: f.SHA256, Parts: checksum(parts)}}
	if err := json.Unmarshal(parts, &kept); err != nil {
		return nil, err
	}
	text, err := json.MarshalIndent(kept, "", "  ")
	return append(text, '\n'), err
}

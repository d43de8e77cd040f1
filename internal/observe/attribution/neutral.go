package attribution

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"spillway/internal/envelope"
	"spillway/internal/postgres/decoding"
)

// neutralRun replaces the value of {{run}}. It has as many digits, so that a number remains a number.
const neutralRun = "100000000"

// neutral returns a column's value in a form that can be compared between runs. Message ids and the values of {{uuid}}
// become placeholders such as "<id 17>", and the value of {{run}} becomes neutralRun.
func (n *Names) neutral(c *decoding.Column) string {
	text := n.neutralText(c.Value)
	if digits, ok := strings.CutPrefix(text, `\x`); ok && c.Type == "bytea" {
		if stored, err := hex.DecodeString(digits); err == nil { // otherwise it had an id in binary form
			return n.neutralText(string(stored))
		}
	}
	return strings.Clone(text)
}

func (n *Names) neutralText(text string) string {
	const shortestID = 32
	if len(text) >= shortestID {
		text = n.idPattern.ReplaceAllStringFunc(text, func(id string) string {
			seq, _ := strconv.ParseInt(id[len(id)-seqDigits:], 16, 64) // the pattern has only such digits
			return fmt.Sprintf("<id %d>", n.order.DrillSeq(seq))
		})
		text = n.withoutUUIDs(text)
	}
	return strings.ReplaceAll(text, n.runNumber, neutralRun)
}

// withoutUUIDs replaces the values of {{uuid}}.
func (n *Names) withoutUUIDs(text string) string {
	var pairs []string
	eachUUID(strings.ToLower(text), func(id envelope.UUID) {
		if o, found := n.originOf(id); found {
			name := fmt.Sprintf("<uuid %d of %d>", o.index, n.order.DrillSeq(o.seq))
			for _, form := range []string{id.String(), hex.EncodeToString(id[:])} {
				pairs = append(pairs, form, name, strings.ToUpper(form), name)
			}
		}
	})
	if pairs == nil {
		return text
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

package completion

import (
	"context"
	"fmt"

	"spillway/internal/lifecycle"
	"spillway/internal/observe/standin"
	"spillway/internal/result"
	"spillway/internal/validate"
)

// StandIn implements Counter by what a stand-in has received. The run owns the stand-in.
type StandIn struct {
	*standin.Tally
	Source string // profile.SourceHTTP or profile.SourceMail
}

// Poll implements Counter.
func (s StandIn) Poll(context.Context, bool) (rows []Row, _ error) {
	for _, a := range s.Take() {
		rows = append(rows, Row{Seq: a.Seq, At: a.At, End: result.EndEffect})
	}
	return rows, nil
}

// Doubt implements Counter.
func (s StandIn) Doubt() result.Finding {
	switch t := s.Totals(); {
	case t.TooLarge > 0:
		return result.Finding{
			What: fmt.Sprintf("%d of %s had more than %d MiB, and the rest was not searched for a message's id", t.TooLarge, result.SourceText(s.Source), standin.MaxBytes>>20),
			Fix:  "put the id near the start, or send less in a test",
		}
	case t.Unnamed > 0:
		return result.Finding{What: fmt.Sprintf("%d of %s named no message, and may be the effects that are missing", t.Unnamed, result.SourceText(s.Source)), Fix: passOnID}
	default:
		return result.Finding{}
	}
}

const passOnID = "put {{id}}, or a key such as order-{{seq}}, into a field of the message that the service passes on"

// Report implements Counter.
func (s StandIn) Report(_ *lifecycle.Facts, _ *result.Result, f *validate.Findings) {
	if s.Totals().TooLarge > 0 {
		f.WarnOf(result.CodeEffectsUnread, s.Doubt())
	}
	switch t := s.Totals(); {
	case t.Named > 0, t.HasOnlyReads(): // the stand-in works
	case t.Unnamed > 0:
		f.Warn(result.CodeNoKnownID, "none of %s (%d) names a message, so they were not counted",
			result.SourceText(s.Source), t.Unnamed).
			WithFix(passOnID)
	default:
		f.Warn(result.CodeEffectsUnread, "%s were not counted, since the mock server accepted none", result.SourceText(s.Source)).
			WithFix("check the service's settings and its log")
	}
}

// Close implements Counter.
func (StandIn) Close() {}

package validate

import (
	"spillway/internal/profile"
	"spillway/internal/result"
	"spillway/internal/validate/account"
)

// MessageVersions warns of the first item of message.versions of which no valid message took effect, although messages
// of another item did. The run may then not have tested the handler for that item. typeOf returns the index of a
// message's item. truth is nil without an audit.
func (f *Findings) MessageVersions(m *profile.Message, truth *account.Truth, typeOf func(seq int64) int, isBad func(seq int64) bool) {
	if len(m.Versions) == 0 || truth == nil {
		return
	}
	sent := map[int]int{}
	tookEffect := map[int]bool{}
	for seq := range truth.Span() {
		if isBad(seq) {
			continue
		}
		sent[typeOf(seq)]++
		if truth.TookEffect(seq) {
			tookEffect[typeOf(seq)] = true
		}
	}
	for i, t := range m.Types() {
		if sent[i] > 0 && !tookEffect[i] && len(tookEffect) > 0 {
			f.Warn(result.CodeVersionWithoutEffect, "no message of message.versions.%d (%s) was seen to take effect", i, result.Plain(t.Body)).
				WithWhy("the service refuses it, or changes only rows that name its order, so a count of lost messages may be too low").
				WithFix("compare it with a message that the service accepts; if the service stores a field of each message, put {{id}} there")
			return
		}
	}
}

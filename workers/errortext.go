package workers

import "strings"

// maxErrorText limits the error text of an event, in bytes, because a command or service may
// respond with anything.
const maxErrorText = 4096

// minReplacedID is the length of the shortest message id that errorText replaces, which is that of
// a UUID. A shorter id, such as "1", may match unrelated text. It may also match part of a secret,
// which could then not be recognised and masked.
const minReplacedID = 36

// errorText returns the text of err for an event; "" for nil. The message id is replaced, so that
// errors with one cause have one text.
func errorText(err error, messageID string) string {
	if err == nil {
		return ""
	}

	text := err.Error()
	if len(messageID) >= minReplacedID {
		text = strings.ReplaceAll(text, messageID, "<id>")
	}

	if len(text) > maxErrorText {
		return strings.Clone(text[:maxErrorText])
	}
	return text
}

package diagnosis

import (
	"spillway/internal/result"
	"spillway/internal/validate/account"
)

// crashLoop diagnoses a crash loop by what every broker shows: the service has crashed repeatedly, and the
// oldest message that is left is invalid. Valid ones may wait behind it.
func (a *Audit) crashLoop() []result.Finding {
	if a.Crashes < crashThreshold {
		return nil
	}
	var left group
	for e := range a.Exceptions {
		if e.Problems&account.Stuck == 0 {
			continue
		}
		if left.addMessage(a.Bad(e.Seq)); left.bad == 0 {
			break
		}
	}
	if left.bad == 0 {
		return nil
	}
	return []result.Finding{{
		Severity: result.Error,
		Code:     result.CodeCrashLoop,
		What:     left.subjectText(true) + " still queued after " + numberText(int64(a.Crashes)) + " crashes",
		Why:      "the service crashes on an invalid message, and gets it again",
		Fix:      "find the crash in the service's log, catch that error, and park the message",
	}}
}

package diagnosis

import (
	"spillway/internal/result"
	"spillway/internal/validate/account"
)

// InstanceClashFix is the fix for a service that runs alone, but not beside a further instance.
const InstanceClashFix = "if the instances clash, give each a name, port and files of its own with {{instance}} in service.command or service.env"

// crashLoop diagnoses a crash loop from the audit alone: the service has crashed repeatedly, and the oldest stuck
// message is invalid. The finding also counts the valid messages that wait behind that one.
func (a *Audit) crashLoop() []result.Finding {
	if a.Crashes < crashThreshold {
		return nil
	}
	var left group
	for e := range a.Exceptions {
		if e.Problems&account.Stuck == 0 {
			continue
		}
		left.addMessage(a.Bad(e.Seq))
		if left.bad == 0 { // the oldest stuck message is valid
			return nil
		}
	}
	if left.messages == 0 {
		return nil
	}
	return []result.Finding{{
		Severity: result.Error,
		Code:     result.CodeCrashLoop,
		What:     left.subjectText(true) + " still queued after " + result.CountText(int64(a.Crashes)) + " crashes",
		Why:      "the service crashes on an invalid message, and gets it again",
		Fix:      "find the crash in the service's log, catch that error, and park the message",
	}}
}

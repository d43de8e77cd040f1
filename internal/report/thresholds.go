package report

import (
	"regexp"
	"strings"

	"spillway/internal/profile"
	"spillway/internal/result"
)

// thresholdCell names a threshold in words, above the expression that the user wrote. Any other
// text is its own name.
func thresholdCell(expression string) cell {
	if _, err := profile.ParseThreshold(expression); err != nil {
		return cell{Text: expression}
	}
	return cell{Text: thresholdsInWords(expression), Code: expression}
}

// thresholdInText matches the flag before a threshold, if any, its path, and its operator; or else a
// quotation between backticks, such as a user's SQL.
var thresholdInText = regexp.MustCompile("`[^`]*`|" + `(^|\s|--[a-z-]+ )([a-z_]+(?:\.[\w-]+)+) *(<=|>=|==|<|>) *`)

var operatorSigns = strings.NewReplacer("<=", "≤", ">=", "≥", "==", "=")

// thresholdsInWords rewrites the thresholds in a text, such as latency_seconds.sojourn.p99<1s, as
// "End-to-end latency p99 < 1s". One that is the value of a flag, or quoted, stays as it is typed.
func thresholdsInWords(text string) string {
	return thresholdInText.ReplaceAllStringFunc(text, func(match string) string {
		parts := thresholdInText.FindStringSubmatch(match)
		if parts[2] == "" || strings.HasPrefix(parts[1], "--") {
			return match
		}
		return parts[1] + result.NameOf(parts[2]) + " " + operatorSigns.Replace(parts[3]) + " "
	})
}

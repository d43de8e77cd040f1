package profile

import (
	"cmp"
	"regexp"
	"strings"

	"spillway/internal/secret"
)

// yamlScalar matches a quoted text, or a plain one up to a comment, a comma or a bracket.
const yamlScalar = `("(?:[^"\\\n]|\\.)*"|'[^'\n]*'|(?:\{\{.*?\}\}|[^\s,{}\[\]])(?: *\{\{.*?\}\}|[^\s,{}\[\]]| +[^\s#,{}\[\]])*)`

// yamlPart captures a key with the scalar on its line, or a scalar alone. It skips the marks of items and comments.
var yamlPart = regexp.MustCompile(`(?m)"?([\w.-]+)"?:(?:[ \t]+` + yamlScalar + `?|\r?$)|[#-] |` + yamlScalar)

// RedactDocument masks the secrets in YAML that may be invalid. What a value is for is then unknown,
// so each counts as that of a variable.
func RedactDocument(text string) string {
	var key, flag string
	return yamlPart.ReplaceAllStringFunc(text, func(part string) string {
		match := yamlPart.FindStringSubmatch(part)
		if match[1] != "" {
			key = match[1]
			flag = ""
		}
		scalar := match[2] + match[3]
		value := strings.Trim(scalar, `"'`)
		if value == "" {
			return part
		}

		masked := secret.Conceal(secret.Variable, cmp.Or(flag, key), value)
		flag = ""
		if strings.HasPrefix(value, "-") {
			flag = value
		}
		return strings.TrimSuffix(part, scalar) + strings.Replace(scalar, value, masked, 1)
	})
}

package secret

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// A masked setting does harm, too: it is missing from a baseline, and hides what two runs differ
// in. So the less a name says, the more its value must look like a secret.

// secretSuffixes are the endings that mark a name as that of a secret, whatever its value.
var secretSuffixes = strings.Fields(`password passwd passphrase secret token signature authorization apikey api_key api-key
	accesskey access_key access-key secretkey secret_key secret-key privatekey private_key private-key accountkey account_key account-key
	_pass .pass -pass _pwd .pwd -pwd`)

// Words of names, in lower case.
var (
	// stems are parts of which the name of a secret has at least one.
	stems = strings.Fields("pass pwd secret token signature authorization key salt pepper credential cookie headers.")
	// secretWords count anywhere in a name, also at the end of a longer word, as in PGPASSWORD.
	secretWords = strings.Fields("password passwd passphrase secret token")
	// keyWords count after another word, as in STRIPE_KEY.
	keyWords = strings.Fields("key keys salt pepper credential credentials passwords secrets tokens")
	// secretKinds precede a key that is a secret.
	secretKinds = strings.Fields("api access account app auth crypto enc encryption hmac jwt licence license master private secret signing")
	// plainKinds precede or follow a key that is no secret.
	plainKinds = strings.Fields(`routing binding partition partitioning shard sharding idempotency idempotence idempotent dedup dedupe deduplication
		message record correlation group ordering sort cache lock foreign unique business done dependency effect retry id public publishable site tls ssl`)
	// settingWords follow a secret word in the name of a setting, as in TOKEN_TTL.
	settingWords = strings.Fields(`file path dir location url uri endpoint host port name names type kind mode method format version algorithm alg
		encryption encoding encoder serializer deserializer class provider backend driver policy strategy header field column table prefix suffix pattern regex
		issuer audience scope scopes region arn alias ttl timeout expiry expires expiration lifetime age interval window seconds ms
		length size limit count min max rounds iterations cost enabled required routing queue exchange topic subject stream channel template`)
)

// Values that tell a setting from a secret.
var (
	// settingValue is a switch, amounts such as 30 or 1.5,15m, a path or a URL.
	settingValue = regexp.MustCompile(`^(?:(?i:yes|no|on|off|null|none)$|\d[\d._]{0,14}(?i:[a-z]{0,2}|%)(?:,\d[\d._]{0,14}(?i:[a-z]{0,2}|%))*$|(?:\.\.?|~|/[A-Z]?[a-z]+)/|[a-z][a-z0-9+]*://)`)
	// pin is a number that may be a password.
	pin = regexp.MustCompile(`^\d{6,}$`)
	// plainKey is short, has a space, or is a file or a name such as order.created.v2 or OrderCreated.
	plainKey = regexp.MustCompile(`^.{0,7}$| |\.[a-z][a-z0-9]{1,4}$|^(?:(?:[a-z]{1,15}|[A-Z]{1,15}|(?:[A-Z][a-z]{3,})+|v?\d{1,3}|[*#])(?:[._:/,-]|$))+$`)
)

// HasSecretSuffix reports whether a name ends in a word such as password or token.
func HasSecretSuffix(name string) bool {
	name = strings.ToLower(name)
	return slices.ContainsFunc(secretSuffixes, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
}

// likelihood says how sure a name is to be that of a secret.
type likelihood int

const (
	never    likelihood = iota
	possible            // STRIPE_KEY, but also ORDERS_KEY
	likely              // GITHUB_TOKEN_RO, RAILS_MASTER_KEY
	certain             // DB_PASSWORD
)

// isSecret reports whether the value of a variable, header, flag or parameter is a secret.
func isSecret(name, value string) bool {
	if value == "" || isHarmless(value) {
		return false
	}
	l := likelihoodOf(name)
	switch {
	case l == certain, strings.Contains(value, "PRIVATE KEY-----") && name != "":
		return true
	case l == never:
		return false
	case value == Placeholder: // so that a masked value is known as such
		return true
	case l == likely:
		return !settingValue.MatchString(value) || (pin.MatchString(value) && strings.Contains(strings.ToLower(name), "pass"))
	default:
		return !settingValue.MatchString(value) && !plainKey.MatchString(value)
	}
}

func likelihoodOf(name string) (l likelihood) {
	switch {
	case !containsAny(strings.ToLower(name), stems):
		return never
	case isSecretHeader(name):
		return certain
	case strings.ContainsFunc(name, isNotInName), IsLocation(name):
		return never
	case HasSecretSuffix(name):
		return certain
	}
	words := NameWords(name)
	for i := len(words) - 1; i >= 0 && !slices.Contains(settingWords, words[i]); i-- {
		l = max(l, likelihoodOfWord(words[:i], words[i], words[i+1:]))
	}
	return l
}

// likelihoodOfWord judges one word of a name, between the others.
func likelihoodOfWord(before []string, word string, after []string) likelihood {
	isPlain := func(word string) bool { return slices.Contains(plainKinds, word) }
	switch {
	case slices.ContainsFunc(secretWords, func(secret string) bool { return strings.HasSuffix(word, secret) }):
		return likely
	case slices.ContainsFunc(after, isPlain):
		return never
	case strings.HasSuffix(word, "key") && slices.Contains(secretKinds, strings.TrimSuffix(word, "key")):
		return likely
	case len(before) == 0, isPlain(before[len(before)-1]), word == "key" && before[len(before)-1] == "hot":
		return never
	case word == "pass", word == "pwd":
		return likely
	case !slices.Contains(keyWords, word):
		return never
	case slices.Contains(secretKinds, before[len(before)-1]):
		return likely
	default:
		return possible
	}
}

// NameWords splits a name into lower-case words: DB_PASSWORD2, dbPassword and "Db Password" are db and password.
func NameWords(name string) []string {
	var b strings.Builder
	afterLower := false
	for _, c := range name {
		if afterLower && unicode.IsUpper(c) {
			b.WriteByte(' ')
		}
		afterLower = unicode.IsLower(c)
		b.WriteRune(unicode.ToLower(c))
	}
	return strings.FieldsFunc(b.String(), func(c rune) bool { return !unicode.IsLetter(c) })
}

func isNotInName(c rune) bool {
	isAlphanumeric := c <= unicode.MaxASCII && (unicode.IsLetter(c) || unicode.IsDigit(c))
	return !isAlphanumeric && !strings.ContainsRune("_.-", c)
}

// hasSecretName reports whether any word of a text may be the name of a secret. Most log lines have
// none, and so skip the regexps, also if they have a routing_key.
func hasSecretName(text string) bool {
	for name := range strings.FieldsFuncSeq(text, isNotInName) {
		if likelihoodOf(name) != never {
			return true
		}
	}
	return false
}

// IsLocation reports whether a profile key says where a key or a token is. It holds none, unlike REQUEST_KEY.
func IsLocation(key string) bool {
	return key == "message.request_key" || key == "request.key" || key == "request.login.token"
}

package cli

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/pflag"

	"spillway/internal/input/textfile"
	"spillway/internal/observe/metrics/remotewrite"
	"spillway/internal/result/exit"
	"spillway/internal/secret"
)

// remoteWritePrefix starts the names of the variables with the receiver's credentials. They have no
// flags, since other users of a machine can read a process's arguments.
const remoteWritePrefix = "SPILLWAY_REMOTE_WRITE_"

// maxCredentialBytes limits a file with a password or token.
const maxCredentialBytes = 64 << 10

// remoteWriteFlag is --remote-write with its interval.
type remoteWriteFlag struct {
	url      string // "" sends nothing
	interval time.Duration
}

func (r *remoteWriteFlag) addFlags(flags *pflag.FlagSet) {
	flags.StringVar(&r.url, "remote-write", "", "send samples to this Prometheus remote write `URL`; "+
		"credentials come from $"+remoteWritePrefix+"USERNAME and _PASSWORD, or _TOKEN")
	durationVar(flags, &r.interval, "remote-write-interval", remotewrite.MinInterval,
		"interval between the samples of --remote-write, as a `time` from 1s to 2m; hosted services bill by the sample")
}

// openClient returns a client, or nil without the flag. It does not contact the receiver. Errors carry
// their exit code.
func (r *remoteWriteFlag) openClient(ctx context.Context, getenv func(string) string) (*remotewrite.Client, error) {
	if r.url == "" {
		return nil, nil
	}
	if r.interval < remotewrite.MinInterval || r.interval > remotewrite.MaxInterval {
		return nil, exit.InvalidUsagef("--remote-write-interval %v: want 1s to 2m", r.interval)
	}
	o, err := remoteWriteCredentials(secret.From(ctx), getenv)
	if err != nil {
		return nil, err
	}
	o.URL = r.url
	o.UserAgent = "spillway"
	o.Interval = r.interval
	client, err := remotewrite.New(o)
	if errors.Is(err, remotewrite.ErrCredentialsInURL) || hasSecretParameter(r.url) {
		err = fmt.Errorf("%w; set $%sUSERNAME and _PASSWORD, or _TOKEN", remotewrite.ErrCredentialsInURL, remoteWritePrefix)
	}
	if err != nil {
		return nil, exit.Usage(fmt.Errorf("--remote-write: %w", err))
	}
	return client, nil
}

// hasSecretParameter reports whether a URL has a parameter such as token. One such as X-License-Key
// is only masked, since no variable can take its place.
func hasSecretParameter(address string) bool {
	u, err := url.Parse(address)
	return err == nil && slices.ContainsFunc(slices.Collect(maps.Keys(u.Query())), secret.HasSecretSuffix)
}

// remoteWriteCredentials reads the credentials, and adds them to the secrets.
func remoteWriteCredentials(secrets *secret.Set, getenv func(string) string) (o remotewrite.Options, err error) {
	for _, v := range []struct {
		name string
		into *string
	}{{"USERNAME", &o.Username}, {"PASSWORD", &o.Password}, {"TOKEN", &o.Token}, {"TENANT", &o.Tenant}} {
		if *v.into, err = readCredential(getenv, remoteWritePrefix+v.name); err != nil {
			return o, err
		}
	}
	o.Token = strings.TrimPrefix(o.Token, "Bearer ")
	secrets.Add(o.Password, o.Token)
	switch {
	case o.Token != "" && o.Username+o.Password != "":
		return o, exit.Usage(fmt.Errorf("$%sTOKEN is set together with _USERNAME or _PASSWORD; use one kind of authentication", remoteWritePrefix))
	case o.Password != "" && o.Username == "":
		return o, exit.Usage(fmt.Errorf("$%[1]sPASSWORD needs $%[1]sUSERNAME", remoteWritePrefix))
	case o.Username != "":
		secrets.Add(base64.StdEncoding.EncodeToString([]byte(o.Username + ":" + o.Password))) // as a receiver may echo it
	}
	return o, nil
}

// readCredential returns the value of a variable, or the content of the file that NAME_FILE names.
func readCredential(getenv func(string) string, name string) (string, error) {
	value := getenv(name)
	if path := getenv(name + "_FILE"); path != "" {
		if value != "" {
			return "", exit.Usage(fmt.Errorf("both $%[1]s and $%[1]s_FILE are set; unset one", name))
		}
		name += "_FILE"
		data, err := textfile.ReadText(path, maxCredentialBytes)
		if err != nil {
			return "", exit.Usage(fmt.Errorf("$%s: %w; name a text file with the value alone", name, err))
		}
		value = strings.TrimSpace(string(data))
		if value == "" {
			return "", exit.Usage(fmt.Errorf("$%s: %s is empty; write the value into it", name, path))
		}
	}
	value = strings.TrimRight(value, "\r\n")
	if strings.ContainsFunc(value, unicode.IsControl) {
		return "", exit.Usage(fmt.Errorf("$%s has several lines or a control character; give the value alone", name))
	}
	return value, nil
}

package process

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"text/template"

	"spillway/internal/profile"
	"spillway/internal/secret"
)

// Environment returns the service's environment: a few inherited variables such as PATH, followed
// by those of the profile. Nothing else is inherited, since it could point the service at a
// production server. The result is complete only after asInstance.
func Environment(p *profile.UserService, s *Servers) ([]string, error) {
	var env []string
	for _, line := range os.Environ() {
		if name, _, _ := strings.Cut(line, "="); isInherited(name) {
			env = append(env, line)
		}
	}
	filled, err := render(p, s)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(p.Env)) {
		env = append(env, name+"="+filled["service.env."+name])
	}
	return env, nil
}

// render returns the texts of a service with their placeholders filled in, by profile key.
func render(p *profile.UserService, s *Servers) (map[string]string, error) {
	t := templates{values: s.values(), env: lookupEnv, used: map[string]bool{}}
	texts := p.Texts()
	for _, key := range slices.Sorted(maps.Keys(texts)) {
		var err error
		if texts[key], err = t.fill(texts[key]); err != nil {
			return nil, fmt.Errorf("%s: %w", key, err)
		}
	}
	return texts, s.validate(t.used)
}

// setting matches a name and its value in YAML, TOML, INI, a properties file or a .env file.
var setting = regexp.MustCompile(`([\w.-]+)[ \t]*[:=][ \t]*(?:"([^"\n]+)"|'([^'\n]+)'|(\S+))`)

// AddSecrets adds to a set the values that {{env}} copies from spillway's environment, and the
// literal secrets of the templates of service.files, so that they are masked in the service's output.
// bodies are the templates of messages or requests.
func AddSecrets(p *profile.Profile, to *secret.Set, bodies ...string) {
	t := templates{values: blankServers(p.Broker).values(), used: map[string]bool{}, env: func(name string) (string, error) {
		value := os.Getenv(name)
		to.AddPrivate(value)
		to.Scan(name, value)
		return value, nil
	}}
	for _, text := range p.Service.Texts() {
		_, _ = t.fill(text) // Environment reports an invalid template
	}
	r := &p.Request
	texts := append([]string{r.URL, r.Login.URL, r.Login.Body}, bodies...)
	for _, headers := range []map[string]string{r.Headers, r.Login.Headers} {
		texts = slices.AppendSeq(texts, maps.Values(headers))
	}
	for _, m := range p.Message.Types() {
		texts = slices.AppendSeq(texts, maps.Values(m.Headers))
	}
	for _, text := range texts {
		for _, placeholder := range profile.EnvPlaceholder.FindAllString(text, -1) {
			_, _ = t.fill(placeholder) // it is valid
		}
	}
	for _, text := range p.Service.Templates {
		to.Scan("", text)
		for _, m := range setting.FindAllStringSubmatch(text, -1) {
			to.Scan(m[1], m[2]+m[3]+m[4]) // the value is in one of three groups, depending on its quotes
		}
	}
}

func isInherited(name string) bool {
	switch name {
	case "PATH", "HOME", "TMPDIR", "LANG", "TZ", "JAVA_HOME", "VIRTUAL_ENV":
		return true
	default:
		return strings.HasPrefix(name, "LC_") || strings.HasPrefix(name, "PYTHON")
	}
}

// lookupEnv implements {{env}}. An unset variable is an error.
func lookupEnv(name string) (string, error) {
	value, set := os.LookupEnv(name)
	if !set {
		return "", fmt.Errorf("$%s is not set", name)
	}
	return value, nil
}

// templates renders variables and configuration files, and records which names they use.
type templates struct {
	values map[string]string
	env    func(name string) (string, error)
	used   map[string]bool
}

func (t *templates) fill(text string) (string, error) {
	funcs := template.FuncMap{"env": t.env}
	for name, value := range t.values {
		funcs[name] = func() string {
			t.used[name] = true
			return value
		}
	}
	parsed, err := template.New("value").Option("missingkey=error").Funcs(funcs).Parse(text)
	if err != nil {
		return "", fmt.Errorf("%w; known names are %s", err, strings.Join(slices.Sorted(maps.Keys(funcs)), ", "))
	}
	var out strings.Builder
	err = parsed.Execute(&out, nil)
	return out.String(), err
}

// Check returns the check of a profile whose service runs in a checkout. It reads the templates of
// service.files into the profile.
func Check(in *Checkout) profile.Check {
	return func(p *profile.Profile, report func(path, message string)) {
		if err := in.In(p.Service.Dir).checkDir(); err != nil {
			report("service.dir", err.Error())
		}
		if readTemplates(&p.Service, in, report) {
			CheckTemplates(p, report)
		}
	}
}

// CheckTemplates checks that every variable and configuration file is a valid template. If the
// profile disturbs the network, the service must connect through the run's proxy.
func CheckTemplates(p *profile.Profile, report func(path, message string)) {
	servers := blankServers(p.Broker)
	t := templates{values: servers.values(), env: func(string) (string, error) { return "", nil }, used: map[string]bool{}}
	valid := true
	texts := p.Service.Texts()
	for _, key := range slices.Sorted(maps.Keys(texts)) {
		filled, err := t.fill(texts[key])
		if err != nil {
			report(key, err.Error())
			valid = false
		}
		if strings.HasPrefix(key, "service.files.") && strings.Contains(filled, instanceMark) {
			report(key, "all processes read the same file, so it cannot have {{instance}}; put that into service.env or service.command")
		}
	}

	startsService := p.Service.Configured() && !p.ServiceAlreadyRunning()
	if !valid || !startsService || p.Service.StandardPorts {
		return
	}
	for _, target := range []struct {
		name      string
		addresses []string
	}{
		{profile.TargetBroker, []string{servers.prefix(), servers.prefix() + "_port"}},
		{profile.TargetDatabase, []string{"postgres", "postgres_port", "jdbc"}},
	} {
		if p.UsesProxy(target.name) && !slices.ContainsFunc(target.addresses, func(name string) bool { return t.used[name] }) {
			report("service.env", fmt.Sprintf("the profile disturbs the network to the %s, which affects the service only if it connects to the run's address; put {{%s}} into a variable",
				target.name, strings.Join(target.addresses, "}} or {{")))
		}
	}
}

package traffic

import (
	"errors"
	"fmt"
	"strings"

	"spillway/internal/envelope"
	"spillway/internal/profile"
	"spillway/loadgen/captured"
	"spillway/loadgen/publish"
	"spillway/loadgen/template"
)

// This file builds the messages of message.versions, which are called types here.

var errCapturedVersion = errors.New("captured messages have no {{order}}, so message.versions needs a template, such as a .json file")

// versionTemplates is templates for a profile with message.versions. The result also has the texts of the first type.
func (fs Files) versionTemplates(p *profile.Profile, env func(name string) string) (publish.Templates, map[string]error) {
	var types []publish.Templates
	problems := map[string]error{}
	for i, m := range p.Message.Types() {
		t, found := fs.typeTemplates(p, &m, env)
		types = append(types, t)
		for key, err := range found {
			if strings.HasPrefix(key, "service.") {
				err = fmt.Errorf("message.versions.%d: %w", i, err)
			}
			if key = p.Message.KeyOfType(i, key); problems[key] == nil {
				problems[key] = err
			}
		}
	}
	for i, b := range badKinds(p) {
		if err := checkBadKindOfTypes(&b, types); err != nil {
			problems[fmt.Sprintf("load.bad.%d.kind", i)] = err
		}
	}
	all := types[0]
	all.ByVersion = types
	return all, problems
}

// typeTemplates parses the templates of one type, without the checks that concern all types together.
func (fs Files) typeTemplates(p *profile.Profile, m *profile.Message, env func(name string) string) (publish.Templates, map[string]error) {
	if captured.IsFile(m.Body) {
		return publish.Templates{}, map[string]error{"message.body": fmt.Errorf("%s: %w", profile.Printable(m.Body), errCapturedVersion)}
	}
	single := *p
	single.Message = *m
	single.Load.Bad = nil
	single.Service.Done.Versions = "" // the type implies the version
	t, problems := fs.messageTemplates(&single, env)
	if p.Service.Done.Versions != "" && len(problems) == 0 && !hasOrder(&t) {
		problems["service.done.versions"] = errors.New("needs {{order}} in every message; write it into the template of the body, or into a header")
	}
	return t, problems
}

func hasOrder(t *publish.Templates) bool {
	m := testMessage()
	m.Order = envelope.MaxSeq
	return numbersIn(t, m)(m.Order)
}

// checkBadKindOfTypes returns an error unless a kind of load.bad fits some type. The others are truncated
// instead, so that must be possible.
func checkBadKindOfTypes(b *publish.Bad, types []publish.Templates) error {
	var misfits []error
	for i := range types {
		err := checkBadKind(b, types[i].Bodies)
		if err == nil {
			continue
		}
		if checkBadKind(&publish.Bad{Kind: publish.BadJSON}, types[i].Bodies) != nil {
			return fmt.Errorf("message.versions.%d: %w", i, err)
		}
		misfits = append(misfits, err)
	}
	if len(misfits) == len(types) {
		return fmt.Errorf("it fits no item of message.versions: %w", misfits[0])
	}
	return nil
}

// typesOf returns the templates of each type, or else t itself.
func typesOf(t *publish.Templates) []publish.Templates {
	if len(t.ByVersion) == 0 {
		return []publish.Templates{*t}
	}
	return t.ByVersion
}

// renderTypes is render for all types, each with its version.
func renderTypes(all *publish.Templates, m template.Message) string {
	var texts []string
	for i, t := range typesOf(all) {
		m.Version = int64(i + 1)
		texts = append(texts, render(&t, &m))
	}
	return strings.Join(texts, " ")
}

// TypeOf returns the index of a message in message.versions, or 0 without that list.
func (ld *Load) TypeOf(seq int64) int {
	if len(ld.cfg.Profile.Message.Versions) == 0 {
		return 0
	}
	_, version := ld.OrderVersion(ld.drillSeq(seq))
	return int(version - 1)
}

// FirstOfOrder returns the number of the first message of an order in a drill.
func (ld *Load) FirstOfOrder(order int64) int64 {
	a := &ld.cfg.Profile.Load.Aggregates
	open := int64(a.Open)
	return order/open*open*int64(a.Versions) + order%open
}

// drillSeq returns the number that a message has in a drill; see Config.Contents.
func (ld *Load) drillSeq(seq int64) int64 {
	if seq >= 0 && seq < int64(len(ld.cfg.Contents)) {
		return ld.cfg.Contents[seq]
	}
	return seq
}

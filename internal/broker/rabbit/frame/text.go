package frame

// TextOf returns the named string header from a content header (see Header.Raw), or "" if it is
// absent.
func TextOf(raw, name string) string {
	finder := textFinder{name: name}
	if err := new(Header).Read(raw, &finder); err != nil {
		return ""
	}
	return finder.text
}

// textFinder is a Sink that keeps the value of one string field.
type textFinder struct{ name, text string }

// Text implements Sink.
func (f *textFinder) Text(key, value string) {
	if key == f.name {
		f.text = value
	}
}

// Integer implements Sink.
func (*textFinder) Integer(string, int64) {}

// A program of another module, written against release 16933ef2.
package main

import (
	"fmt"

	"spillway/loadgen/captured"
	"spillway/loadgen/publish"
	"spillway/loadgen/template"
)

func main() {
	for _, text := range []string{`3`, `1.5`, `true`, `"tea"`, `[1, 2]`, `not JSON`} {
		header, ok := captured.TypedHeader("key", text)
		fmt.Printf("header %s %q %T %t\n", header.Key, header.Value, header.Data, ok)
	}

	message := &template.Message{ID: "01a2ad33-5e10-7000-8f3c-5d000000031c", Seq: 3}
	fmt.Println("uuid", parse("{{uuid}} {{uuid 4}}").Text(message))

	templates := publish.Templates{
		TypedHeaders: []publish.Named{{Name: "number", Text: parse("{{seq}}")}},
		Reversed:     10,
	}
	fmt.Println("templates", templates.TypedHeaders[0].Text.Text(message), templates.Reversed)
}

func parse(text string) *template.Template {
	t, err := template.Parse("body", text, template.Plain)
	if err != nil {
		panic(err)
	}
	return t
}

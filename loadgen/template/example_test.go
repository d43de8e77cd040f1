package template_test

import (
	"fmt"
	"log"
	"time"

	"spillway/loadgen/template"
)

// In JSON, a string value is quoted unless it is already inside a string.
func ExampleParse() {
	const text = `{"order": "order-{{order}}", "seq": {{seq}}, "sku": {{sku}}, "at": {{now}}}`
	body, err := template.Parse("body.json", text, template.JSON)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(body.Text(&template.Message{
		Seq: 7, Order: 3, SKU: "A-100", Due: time.Date(2026, time.March, 1, 12, 0, 0, 0, time.UTC),
	}))
	// Output: {"order": "order-3", "seq": 7, "sku": "A-100", "at": "2026-03-01T12:00:00Z"}
}

func ExampleParse_invalid() {
	_, err := template.Parse("body.json", `{"count": {{int 5}}}`, template.JSON)
	fmt.Println(err)
	// Output: body.json:1:12: {{int}}: want a minimum and a maximum, as in {{int 1 5}}
}

package profiles_test

import (
	"fmt"
	"log"

	"spillway/profiles"
)

func ExampleGet() {
	source, err := profiles.Get("steady")
	if err != nil {
		log.Fatal(err)
	}
	p, err := profiles.Parse(source, nil)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s offers %v messages/s for %v\n", source.Name, p.Load.Rate, p.Load.Duration)

	_, err = profiles.Get("stedy")
	fmt.Println(err)
	// Output:
	// profiles/steady.yaml offers 1200 messages/s for 30s
	// "stedy" is neither a file nor a built-in profile; did you mean "steady"?
}

func ExampleDrillsOf() {
	fmt.Println(profiles.DrillsOf("db-outage"))
	// Output: [db-outage-long db-outage-short]
}

package main

// leadOf returns a side that benchmarks the lead instance with the given number of messages.
func leadOf(messages string) side {
	return goBenchmark("lead", "./internal/experiment/instances", "Lead", messages)
}

func leadSpeed() benchmark {
	return benchmark{
		name:  "lead",
		sides: []side{leadOf("5000000x")},
		rows:  []row{{measure: "CPU of a lead instance per message, at 500,000/s", ours: "lead us/msg", wanted: atMost, bound: 2, digits: 2}},
	}
}

func leadMemory() benchmark {
	return benchmark{
		name:  "lead-memory",
		sides: []side{leadOf("100000000x")},
		rows:  []row{{measure: "peak memory of a lead instance, 100 million messages", ours: "lead MB", wanted: atMost, bound: 1000, exact: true, turns: 1}},
	}
}

package main

// leadSide returns a side that benchmarks the lead, the instance that coordinates a run on several
// machines. benchtime is the number of messages, in the form of go test's -benchtime: "1000x".
func leadSide(benchtime string) side {
	return goBenchmark("lead", "./internal/run/instances", "Lead", benchtime)
}

func leadSpeed() benchmark {
	return benchmark{
		name:  "lead",
		sides: []side{leadSide("5000000x")},
		rows:  []row{{label: "CPU of a lead instance per message, at 500,000/s", key: "lead us/msg", wanted: atMost, bound: 2, digits: 2}},
	}
}

func leadMemory() benchmark {
	return benchmark{
		name:  "lead-memory",
		sides: []side{leadSide("100000000x")},
		rows:  []row{{label: "peak memory of a lead instance, 100 million messages", key: "lead MB", wanted: atMost, bound: 1000, noInterval: true, needRounds: 1}},
	}
}

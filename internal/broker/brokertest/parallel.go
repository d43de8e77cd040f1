package brokertest

import (
	"flag"
	"runtime"
	"strconv"
)

// minParallel is the number of tests that run at once on a machine with fewer CPUs.
const minParallel = 6

// RaiseParallel lets more tests run at once than there are CPUs, unless -parallel sets a number. Call
// it in the TestMain of a package whose tests mostly wait for a broker's timers.
func RaiseParallel() {
	flag.Parse()
	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == "test.parallel" })
	if !given {
		_ = flag.Set("test.parallel", strconv.Itoa(max(minParallel, runtime.GOMAXPROCS(0)))) // a number is always valid
	}
}

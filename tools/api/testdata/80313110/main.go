// A program of another module, written against release 80313110.
package main

import (
	"fmt"
	"time"

	"spillway/profiles"
	"spillway/workers/service"
)

// upToASecond is a uniform distribution.
type upToASecond struct{}

func (upToASecond) Quantile(share float64) time.Duration {
	return time.Duration(share * float64(time.Second))
}

func main() {
	times := service.NewQuantileTime(upToASecond{}, 1)
	fmt.Println("service time", times.Draw(42, 1).Round(time.Millisecond), times.IsZero())

	shares := service.Shares{Transient: 1, Time: 5 * time.Millisecond, Delay: time.Second}
	fmt.Println("own time", shares.HasOwnTime(service.Transient), shares.HasOwnTime(service.Refused))

	source, err := profiles.Get("slow-dependency")
	fmt.Println("profile", source.Name, err)
}

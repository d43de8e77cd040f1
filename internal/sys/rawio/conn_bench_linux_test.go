package rawio_test

import (
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"spillway/internal/sys/rawio"
	"spillway/internal/testutil/must"
)

// BenchmarkSchedule reports the CPU time of one round trip per millisecond, with raw system calls
// and with package net. The pauses matter: in a tight loop, sysmon never goes to sleep.
func BenchmarkSchedule(b *testing.B) {
	b.Run("raw", func(b *testing.B) { roundTrips(b, func(c net.Conn) net.Conn { return rawio.New(c) }) })
	b.Run("net", func(b *testing.B) { roundTrips(b, func(c net.Conn) net.Conn { return c }) })
}

func roundTrips(b *testing.B, wrap func(net.Conn) net.Conn) {
	b.Helper()
	listener := must.Get(net.Listen("tcp", "127.0.0.1:0"))(b)
	defer listener.Close()
	client := wrap(must.Get(net.Dial("tcp", listener.Addr().String()))(b))
	defer client.Close()
	go echo(wrap(must.Get(listener.Accept())(b)))
	alarm := rawio.NewAlarm()
	defer alarm.Close()

	message := make([]byte, 512)
	due, cpu := time.Now(), cpuTime(b)
	for b.Loop() {
		due = due.Add(time.Millisecond)
		alarm.Sleep(time.Until(due))
		must.Get(client.Write(message))(b)
		must.Get(io.ReadFull(client, message))(b)
	}
	b.ReportMetric(float64((cpuTime(b)-cpu).Microseconds())/float64(b.N), "us/msg")
}

// echo avoids io.Copy, which would splice one kind of connection and not the other.
func echo(c net.Conn) {
	defer c.Close()
	buffer := make([]byte, 512)
	for {
		n, err := c.Read(buffer)
		if err != nil {
			return
		}
		if _, err := c.Write(buffer[:n]); err != nil {
			return
		}
	}
}

func cpuTime(b *testing.B) time.Duration {
	b.Helper()
	var usage syscall.Rusage
	must.Do(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

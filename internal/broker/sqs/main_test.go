package sqs_test

import (
	"os"
	"testing"

	"spillway/internal/stack"
	"spillway/internal/testutil/leaktest"
)

func TestMain(m *testing.M) {
	if stack.IsChild() { // of a server that tests break
		os.Exit(stack.RunChild())
	}
	leaktest.Main(m)
}

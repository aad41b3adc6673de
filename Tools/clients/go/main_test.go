package leasehold

import (
	"flag"
	"os"
	"testing"
)

// TestMain skips the examples, which change leases of the cluster in the environment, unless -run selects tests.
func TestMain(m *testing.M) {
	flag.Parse()
	if flag.Lookup("test.run").Value.String() == "" && flag.Lookup("test.skip").Value.String() == "" {
		flag.Set("test.skip", "^Example")
	}
	os.Exit(m.Run())
}

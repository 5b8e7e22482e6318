// Lets Kubernetes' storage tests run against a separate program instead of an embedded etcd. `tools/peers.sh` adds this
// file to Kubernetes' package `testserver`, and makes `RunEtcd` call `startProgram`.
package testserver

import (
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"testing"
	"time"

	"go.etcd.io/etcd/server/v3/embed"
)

// startProgram starts the command in ETCD_COMMAND, a JSON list of words, with etcd's flags for the given configuration.
// It returns the client URLs once the member is ready, and kills the member when the test ends.
func startProgram(t testing.TB, cfg *embed.Config) []string {
	var words []string
	if err := json.Unmarshal([]byte(os.Getenv("ETCD_COMMAND")), &words); err != nil {
		t.Fatalf("ETCD_COMMAND must be a JSON list of words: %v", err)
	}
	client := "http://127.0.0.1:" + cfg.ListenClientUrls[0].Port()
	peer := "http://127.0.0.1:" + cfg.ListenPeerUrls[0].Port()
	flags := []string{
		"--data-dir=" + cfg.Dir,
		"--listen-client-urls=" + client,
		"--advertise-client-urls=" + client,
		"--listen-peer-urls=" + peer,
		"--initial-advertise-peer-urls=" + peer,
		"--initial-cluster=default=" + peer,
		"--experimental-watch-progress-notify-interval=" + cfg.ExperimentalWatchProgressNotifyInterval.String(),
		"--log-level=error",
	}
	member := exec.Command(words[0], append(words[1:], flags...)...)
	member.Stderr = os.Stderr
	if err := member.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		member.Process.Kill()
		member.Wait()
	})
	for deadline := time.Now().Add(time.Minute); !isReady(client); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the member did not become ready")
		}
	}
	return []string{client}
}

func isReady(url string) bool {
	response, err := http.Get(url + "/health")
	if err != nil {
		return false
	}
	response.Body.Close()
	return response.StatusCode == http.StatusOK
}

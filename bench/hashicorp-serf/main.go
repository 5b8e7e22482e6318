// Hosts many members of a Serf cluster on HashiCorp's library, for bench/src/serf/serf-members.bench.ts.
// It follows the same commands as bench/src/serf/member-worker.ts, which explains them.
package main

import (
	"bufio"
	"encoding/json"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"
)

type view struct {
	Alive         int   `json:"alive"`
	Killed        int   `json:"killed"`
	FalseFailures int   `json:"falseFailures"`
	HeardAt       int64 `json:"heardAt"`
}

var (
	lock  sync.Mutex
	views = []*view{}
)

func add(name, host, seed string) {
	config, events, own := serf.DefaultConfig(), make(chan serf.Event, 64), &view{}
	config.MemberlistConfig = memberlist.DefaultWANConfig()
	config.MemberlistConfig.BindAddr, config.MemberlistConfig.LogOutput = host, io.Discard
	config.NodeName, config.EventCh, config.LogOutput = name, events, io.Discard
	// Serf's agent and Quorate's both use protocol 5.
	config.ProtocolVersion = 5
	member, err := serf.Create(config)
	if err != nil {
		panic(err)
	}
	lock.Lock()
	views = append(views, own)
	lock.Unlock()
	go func() {
		for {
			if _, err := member.Join([]string{seed}, true); err == nil {
				return
			}
			time.Sleep(time.Second)
		}
	}()
	for event := range events {
		lock.Lock()
		own.note(event)
		lock.Unlock()
	}
}

func (own *view) note(event serf.Event) {
	switch event.EventType() {
	case serf.EventUser:
		own.HeardAt = time.Now().UnixMilli()
	case serf.EventMemberJoin:
		own.Alive += len(event.(serf.MemberEvent).Members)
	case serf.EventMemberFailed:
		for _, member := range event.(serf.MemberEvent).Members {
			own.Alive--
			if strings.HasPrefix(member.Name, "v") {
				own.Killed++
			} else {
				own.FalseFailures++
			}
		}
	}
}

func main() {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if words := strings.Fields(lines.Text()); words[0] == "add" {
			go add(words[1], words[2], words[3])
			continue
		}
		lock.Lock()
		json.NewEncoder(os.Stdout).Encode(views)
		lock.Unlock()
	}
}

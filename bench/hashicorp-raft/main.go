// One member of a cluster of hashicorp/raft with BoltDB, for bench/src/consensus/open.bench.ts.
// It is the counterpart of open-member.ts, which describes the arguments and the lines on standard input and output.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"io/ioutil"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb"
)

type command struct {
	Key   string `json:"key"`
	Value string `json:"value"`
}

// The state machine is a map of strings.
type store struct {
	values  map[string]string
	applied int64
}

func (s *store) Apply(entry *raft.Log) interface{} {
	var c command
	check(json.Unmarshal(entry.Data, &c))
	s.values[c.Key] = c.Value
	atomic.AddInt64(&s.applied, 1)
	return len(s.values)
}

func (s *store) Snapshot() (raft.FSMSnapshot, error) {
	data, err := json.Marshal(s.values)
	return snapshot(data), err
}

func (s *store) Restore(source io.ReadCloser) error {
	s.values = map[string]string{}
	return json.NewDecoder(source).Decode(&s.values)
}

type snapshot []byte

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(s); err != nil {
		return err
	}
	return sink.Close()
}

func (s snapshot) Release() {}

func main() {
	name, directory := os.Args[1], os.Args[2]
	var members map[string]string
	check(json.Unmarshal([]byte(os.Args[3]), &members))
	machine := &store{values: map[string]string{}}
	node := open(name, directory, members, machine)
	for node.Leader() == "" {
		time.Sleep(10 * time.Millisecond)
	}
	fmt.Println("ready")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var callers, total int64
		if _, err := fmt.Sscanf(lines.Text(), "load %d %d", &callers, &total); err == nil {
			load(node, callers, total)
		}
		var usage syscall.Rusage
		check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
		fmt.Printf("{\"isLeader\":%t,\"applied\":%d,\"cpuUs\":%d}\n", node.State() == raft.Leader,
			atomic.LoadInt64(&machine.applied), (usage.Utime.Nano()+usage.Stime.Nano())/1000)
	}
}

func open(name, directory string, members map[string]string, machine raft.FSM) *raft.Raft {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(name)
	config.LogOutput = ioutil.Discard
	check(os.MkdirAll(directory, 0o700))
	bolt, err := raftboltdb.NewBoltStore(filepath.Join(directory, "raft.db"))
	check(err)
	// Consul and Nomad put the same cache before BoltDB.
	logs, err := raft.NewLogCache(512, bolt)
	check(err)
	snapshots, err := raft.NewFileSnapshotStore(directory, 1, ioutil.Discard)
	check(err)
	transport, err := raft.NewTCPTransport(members[name], nil, 3, 10*time.Second, ioutil.Discard)
	check(err)
	var founders raft.Configuration
	for _, member := range []string{"a", "b", "c"} {
		founders.Servers = append(founders.Servers,
			raft.Server{ID: raft.ServerID(member), Address: raft.ServerAddress(members[member])})
	}
	check(raft.BootstrapCluster(config, logs, bolt, snapshots, transport, founders))
	node, err := raft.NewRaft(config, machine, logs, bolt, snapshots, transport)
	check(err)
	return node
}

// Executes `total` commands, from callers that each wait for their last result.
func load(node *raft.Raft, callers, total int64) {
	value := strings.Repeat("v", 64)
	var started int64
	var group sync.WaitGroup
	for i := int64(0); i < callers; i++ {
		group.Add(1)
		go func() {
			defer group.Done()
			for n := atomic.AddInt64(&started, 1); n <= total; n = atomic.AddInt64(&started, 1) {
				data, err := json.Marshal(command{Key: fmt.Sprint("key-", n%1000), Value: value})
				check(err)
				check(node.Apply(data, 10*time.Second).Error())
			}
		}()
	}
	group.Wait()
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

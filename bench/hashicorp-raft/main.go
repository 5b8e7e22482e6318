// One member of a cluster of hashicorp/raft with BoltDB, for bench/src/consensus/open.bench.ts.
// It is the counterpart of open-member.ts, which describes the arguments and the lines on standard input and output.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"io/ioutil"
	"net"
	"net/rpc"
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
	forwarder := serveForwarding(node, members[name])
	for node.Leader() == "" {
		time.Sleep(10 * time.Millisecond)
	}
	fmt.Println("ready")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var callers, total int64
		start := time.Now()
		if _, err := fmt.Sscanf(lines.Text(), "load %d %d", &callers, &total); err == nil {
			load(forwarder, callers, total)
		}
		var usage syscall.Rusage
		check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
		fmt.Printf("{\"isLeader\":%t,\"applied\":%d,\"cpuUs\":%d,\"loadUs\":%d}\n", node.State() == raft.Leader,
			atomic.LoadInt64(&machine.applied), (usage.Utime.Nano()+usage.Stime.Nano())/1000, time.Since(start).Microseconds())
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

// hashicorp/raft accepts commands only at the leader, so an application has to forward them. This one uses net/rpc, as
// Consul does. A follower does not wait until it has applied the command itself, whereas `open` does.
type Forwarder struct {
	node    *raft.Raft
	clients map[raft.ServerAddress]*rpc.Client
}

// Returns where the member with this Raft address accepts forwarded commands: a 1 goes in front of its port.
func forwardingAddress(address string) string {
	return strings.Replace(address, ":", ":1", 1)
}

func serveForwarding(node *raft.Raft, address string) *Forwarder {
	forwarder := &Forwarder{node, map[raft.ServerAddress]*rpc.Client{}}
	check(rpc.Register(forwarder))
	listener, err := net.Listen("tcp", forwardingAddress(address))
	check(err)
	go rpc.Accept(listener)
	return forwarder
}

func (f *Forwarder) Apply(data []byte, result *int) error {
	future := f.node.Apply(data, 10*time.Second)
	if err := future.Error(); err != nil {
		return err
	}
	*result = future.Response().(int)
	return nil
}

// Returns a function that executes a command at the current leader.
func (f *Forwarder) toLeader() func(data []byte, result *int) error {
	if f.node.State() == raft.Leader {
		return f.Apply
	}
	leader := f.node.Leader()
	if f.clients[leader] == nil {
		client, err := rpc.Dial("tcp", forwardingAddress(string(leader)))
		check(err)
		f.clients[leader] = client
	}
	client := f.clients[leader]
	return func(data []byte, result *int) error { return client.Call("Forwarder.Apply", data, result) }
}

// Executes `total` commands, from callers that each wait for their last result.
func load(forwarder *Forwarder, callers, total int64) {
	apply := forwarder.toLeader()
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
				check(apply(data, new(int)))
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

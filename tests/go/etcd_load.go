// A steady load through etcd's Go client with its default options, for the table of faults.
// tests/src/faults/clients.ts describes the lines that it prints.
package main

import (
	"context"
	"flag"
	"fmt"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
)

var (
	endpoints    = flag.String("endpoints", "", "the members' addresses, separated by commas")
	deadline     = flag.Duration("deadline", 10*time.Second, "the deadline of each call")
	serializable = flag.Bool("serializable", false, "read serializably, and report only the reads")
	watchers     = flag.Int("watchers", 1, "the number of further clients, each of which holds a quiet watch")
)

const sessionSeconds = 15

func connect() *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(*endpoints, ","), Logger: zap.NewNop()})
	if err != nil {
		panic(err)
	}
	return client
}

// lead wins an election, and does so again whenever its session has ended.
func lead(client *clientv3.Client) {
	for {
		session, err := concurrency.NewSession(client, concurrency.WithTTL(sessionSeconds))
		if err != nil {
			time.Sleep(time.Second)
			continue
		}
		if concurrency.NewElection(session, "election").Campaign(context.Background(), "") != nil {
			session.Orphan()
			continue
		}
		fmt.Println("ready")
		<-session.Done()
		fmt.Println("lost session")
		fmt.Println("lost leadership")
	}
}

func call(isReported bool, send func(ctx context.Context) error) {
	ctx, cancel := context.WithTimeout(context.Background(), *deadline)
	defer cancel()
	began := time.Now()
	err := send(ctx)
	if !isReported {
		return
	}
	if err == nil {
		fmt.Println("succeeded", time.Since(began).Milliseconds())
	} else {
		fmt.Println("failed", time.Since(began).Milliseconds(), err)
	}
}

func main() {
	flag.Parse()
	for i := 0; i < *watchers; i++ {
		<-connect().Watch(context.Background(), "quiet", clientv3.WithCreatedNotify())
	}
	client := connect()
	go lead(client)
	var options []clientv3.OpOption
	if *serializable {
		options = append(options, clientv3.WithSerializable())
	}
	for range time.Tick(400 * time.Millisecond) {
		go call(!*serializable, func(ctx context.Context) error {
			_, err := client.Put(ctx, "key", "value")
			return err
		})
		time.Sleep(200 * time.Millisecond)
		go call(true, func(ctx context.Context) error {
			_, err := client.Get(ctx, "key", options...)
			return err
		})
	}
}

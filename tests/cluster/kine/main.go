// SPDX-License-Identifier: Apache-2.0

// kine with SQLite, which k3s uses instead of etcd:
//
//	kine FOLDER ADDRESS:PORT
//
// kine's own program also has the drivers of four other databases, which take much longer to compile.
package main

import (
	"context"
	"log"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/k3s-io/kine/pkg/drivers"
	"github.com/k3s-io/kine/pkg/drivers/generic"
	"github.com/k3s-io/kine/pkg/drivers/sqlite"
	"github.com/k3s-io/kine/pkg/server"
	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: kine FOLDER ADDRESS:PORT")
	}
	folder, address := os.Args[1], os.Args[2]
	check(os.MkdirAll(folder, 0o700))

	// These are kine's defaults, except that a compaction does not spare the last 1,000 revisions.
	ctx := context.Background()
	_, backend, err := sqlite.New(ctx, &sync.WaitGroup{}, &drivers.Config{
		DataSourceName:       filepath.Join(folder, "state.db") + "?" + sqlite.DefaultParams,
		ConnectionPoolConfig: generic.ConnectionPoolConfig{MaxIdle: 20},
		PollInterval:         time.Second,
		PollBatchSize:        500,
		CompactTimeout:       5 * time.Second,
		CompactBatchSize:     1000,
	})
	check(err)
	check(backend.Start(ctx))

	rpc := grpc.NewServer(grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: 5 * time.Second}))
	server.New(backend, "http", 5*time.Second, "3.6.11").Register(rpc)
	listener, err := net.Listen("tcp", address)
	check(err)
	check(rpc.Serve(listener))
}

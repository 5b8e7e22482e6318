/** Restores and logins on a real etcd and on Apache ZooKeeper. */

import { realEtcd, testEtcdRestores, testRestores, zooKeeper } from "./suites/restores.fixture.ts";

testEtcdRestores("etcd", realEtcd);
testRestores("ZooKeeper", zooKeeper("3.9"));

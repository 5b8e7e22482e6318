/** Runs the tests of restores and logins against a real etcd and Apache ZooKeeper. */

import { realEtcd, testEtcdRestores, testRestores, zooKeeper } from "./suites/restores.fixture.ts";

testEtcdRestores("etcd", realEtcd);
testRestores("ZooKeeper", zooKeeper("3.9"));

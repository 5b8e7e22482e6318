import { ourEtcd, testEtcdRestores, testRestores, zooKeeper } from "./suites/restores.fixture.ts";

testEtcdRestores("Quorate", ourEtcd);
testRestores("ZooKeeper on Quorate", zooKeeper());

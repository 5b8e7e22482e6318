etcd: []
zookeeper: []
ethereum: []

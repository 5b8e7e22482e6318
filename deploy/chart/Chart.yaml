apiVersion: v2
name: quorate
description: A Quorate cluster, which serves etcd's and ZooKeeper's APIs, locks and documents
type: application
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.30.0-0"

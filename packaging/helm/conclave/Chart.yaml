apiVersion: v2
name: conclave
description: Locks, leaders and shared values, also for the clients of etcd, Redis, ZooKeeper and Consul
type: application
# Of the chart alone. The image decides the release of Conclave.
version: 1.2.0
# For StatefulSets whose pods are numbered from 1. With keys, templates/own_key.yaml demands a later version.
kubeVersion: ">=1.27.0-0"

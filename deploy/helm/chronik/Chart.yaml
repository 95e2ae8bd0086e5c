apiVersion: v2
name: chronik
description: A Kafka-compatible streaming broker, clustered by Raft
type: application
version: 2.7.0
appVersion: 2.7.0
kubeVersion: ">=1.27.0-0"
keywords: [kafka, streaming, raft]

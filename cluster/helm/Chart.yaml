apiVersion: v2
name: suanpan
description: A distributed payment-clearing cluster
type: application
version: 0.2.0
appVersion: 0.2.0
kubeVersion: ">=1.30.0-0"

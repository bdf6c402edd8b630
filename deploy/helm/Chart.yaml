apiVersion: v2
name: paycore
description: A distributed payment core with a consensus-backed ledger
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">= 1.31.0-0"

apiVersion: v2
name: tutti
description: Workflow orchestrator for data and machine learning
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.27.0-0"

apiVersion: v2
name: tutti
description: Workflow orchestrator for data and machine learning
type: application
version: 0.7.0-dev
appVersion: 0.7.0-dev
kubeVersion: ">=1.27.0-0"

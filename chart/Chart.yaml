apiVersion: v2
name: proconsul
description: A clustered service registry for pods and machines
version: 0.13.0
appVersion: 0.13.0
kubeVersion: ">=1.30.0-0"

apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
nameSuffix: -c
labels:
  - pairs:
      zone: zone-c
    includeSelectors: true

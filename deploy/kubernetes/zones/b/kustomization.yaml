apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
nameSuffix: -b
labels:
  - pairs:
      zone: zone-b
    includeSelectors: true

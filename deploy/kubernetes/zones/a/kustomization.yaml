apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
nameSuffix: -a
labels:
  - pairs:
      zone: zone-a
    includeSelectors: true

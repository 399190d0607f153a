# Kustomize replaces the name with the `namespace` of kustomization.yaml.
apiVersion: v1
kind: Namespace
metadata:
  name: triptych
  labels:
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted

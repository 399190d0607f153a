# Installs Triptych in three zones; see docs/operate/kubernetes.md. Copy this directory, edit this file, and run:
#
#     kubectl apply -k .
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

namespace: triptych

# Build the image from deploy/Containerfile, and push it to your registry.
images:
  - name: triptych
    newName: registry.example/triptych
    newTag: 0.5.0-pre

configMapGenerator:
  - name: triptych
    literals:
      # Your identity provider; see docs/operate/access-control.md.
      - TRIPTYCH_AUTH_ISSUER=https://id.example/
      - TRIPTYCH_AUTH_AUDIENCE=triptych
      - TRIPTYCH_AUTH_KEYS=https://id.example/.well-known/jwks.json
      - TRIPTYCH_TLS=required
      - TRIPTYCH_CLUSTER_ID=films
      - TRIPTYCH_REGION=eu
      # The DNS domain of your Kubernetes cluster.
      - CLUSTER_DOMAIN=cluster.local

# Your cloud provider's names for the three zones.
patches:
  - target: { labelSelector: zone=zone-a }
    patch: '[{"op": "add", "path": "/spec/template/spec/nodeSelector", "value": {"topology.kubernetes.io/zone": "eu-west-1a"}}]'
  - target: { labelSelector: zone=zone-b }
    patch: '[{"op": "add", "path": "/spec/template/spec/nodeSelector", "value": {"topology.kubernetes.io/zone": "eu-west-1b"}}]'
  - target: { labelSelector: zone=zone-c }
    patch: '[{"op": "add", "path": "/spec/template/spec/nodeSelector", "value": {"topology.kubernetes.io/zone": "eu-west-1c"}}]'

resources:
  - namespace.yaml
  - services.yaml
  - zones/a
  - zones/b
  - zones/c

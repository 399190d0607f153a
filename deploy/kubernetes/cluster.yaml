# What all zones of a cluster share. Begin with the keys, then apply this file, and then zone.yaml for each zone:
#
#     openssl rand -hex 32 > cluster.secret; openssl rand -hex 32 > admin.token
#     kubectl create secret generic triptych --from-file=cluster.secret --from-file=admin.token
#     NAMESPACE=default envsubst < cluster.yaml | kubectl apply -f -
#
# Set NAMESPACE to the namespace that kubectl applies these files to. If your cluster's domain is not cluster.local, change the domain below.
# Build the image from deploy/Containerfile and push it to your registry. In the other files, replace `registry.example/triptych` with its name.
apiVersion: v1
kind: ConfigMap
metadata:
  name: triptych
data:
  TRIPTYCH_CLUSTER_ID: films
  TRIPTYCH_REGION: eu
  # Pods listen on whatever address they get, and are known by their lasting names.
  TRIPTYCH_HOST: 0.0.0.0
  TRIPTYCH_PORT_WIRE: "4000"
  TRIPTYCH_PORT_HTTP: "3000"
  TRIPTYCH_PORT_ADMIN: "4001"
  TRIPTYCH_PORT_METRICS: "4002"
  TRIPTYCH_DATA_DIR: /data/store
  TRIPTYCH_SECRET_FILE: /run/triptych/cluster.secret
  TRIPTYCH_ADMIN_TOKEN_FILE: /run/triptych/admin.token
  TRIPTYCH_SURVIVE: zone
  # A service learns of a gateway that drains within seconds.
  TRIPTYCH_DRAIN_MS: "15000"
  # Keep the names fully qualified, with the final dot. While a pod has no address, a shorter name is looked up on the internet, where
  # .store is a top-level domain.
  TRIPTYCH_SEEDS: store-a-0.store.${NAMESPACE}.svc.cluster.local.:4000,store-b-0.store.${NAMESPACE}.svc.cluster.local.:4000,store-c-0.store.${NAMESPACE}.svc.cluster.local.:4000
  TRIPTYCH_MEMBERS: |
    [{"node": "store-a-0", "zone": "zone-a", "region": "eu", "host": "store-a-0.store.${NAMESPACE}.svc.cluster.local.", "port": 4000, "weight": 1},
     {"node": "store-b-0", "zone": "zone-b", "region": "eu", "host": "store-b-0.store.${NAMESPACE}.svc.cluster.local.", "port": 4000, "weight": 1},
     {"node": "store-c-0", "zone": "zone-c", "region": "eu", "host": "store-c-0.store.${NAMESPACE}.svc.cluster.local.", "port": 4000, "weight": 1}]
---
# Names for the store nodes. They have to find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: store
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app: triptych-store
  ports:
    - name: wire
      port: 4000
---
# For the devices. Put your ingress or load balancer in front of it.
apiVersion: v1
kind: Service
metadata:
  name: gateway
spec:
  selector:
    app: triptych-gateway
  ports:
    - name: http
      port: 80
      targetPort: 3000
---
# A drained machine takes one store node at a time. With a second one from another zone, lists would lose their quorum.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: store
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: triptych-store
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: gateway
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: triptych-gateway

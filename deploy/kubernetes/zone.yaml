# The store node and the gateway of one zone. Set PLACE to your cloud provider's name for the zone:
#
#     ZONE=a PLACE=eu-west-1a envsubst < zone.yaml | kubectl apply -f -
#
# For a new cluster, apply all zones without waiting, because a store node becomes ready only after it has reached its peers.
# For a rolling upgrade, apply one zone at a time, and wait for `kubectl rollout status statefulset/store-a` before you continue
# with the next zone. See docs/operate/upgrade.md.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: store-${ZONE}
spec:
  serviceName: store
  # If you increase `replicas` for a new cluster, also set `podManagementPolicy: Parallel`. A store node becomes ready only after it
  # reaches its peers, so pods must not wait for each other.
  replicas: 1
  selector:
    matchLabels:
      app: triptych-store
      zone: zone-${ZONE}
  template:
    metadata:
      labels:
        app: triptych-store
        zone: zone-${ZONE}
    spec:
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions:
                  - key: topology.kubernetes.io/zone
                    operator: In
                    values:
                      - ${PLACE}
      # The variables that Kubernetes injects for Services could collide with Triptych's variables.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
      terminationGracePeriodSeconds: 30
      containers:
        - name: store
          image: registry.example/triptych
          # Key files must be readable only by their owner. A mounted secret cannot guarantee that, so the command copies the files.
          command:
            - sh
            - -c
            - install -m 600 /secrets/* /run/triptych && exec node_modules/.bin/triptych "$0"
          args:
            - store
          env:
            - name: TRIPTYCH_NODE_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: TRIPTYCH_ZONE
              value: zone-${ZONE}
          envFrom:
            - configMapRef:
                name: triptych
          ports:
            - name: wire
              containerPort: 4000
            - name: metrics
              containerPort: 4002
          # A node is ready when it is a member, reaches a quorum and has all its rows. A restart does not help with any of these
          # conditions, so the other probes use /health/live.
          readinessProbe:
            httpGet:
              path: /health/ready
              port: metrics
          # After a power failure, a node reads its checkpoint and its log before it responds. Killing it would restart that work, so
          # this probe allows one hour.
          startupProbe:
            httpGet:
              path: /health/live
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 360
          livenessProbe:
            httpGet:
              path: /health/live
              port: metrics
            timeoutSeconds: 10
            failureThreshold: 6
          resources:
            requests:
              cpu: 500m
              memory: 256Mi
          volumeMounts:
            - name: data
              mountPath: /data
            - name: secrets
              mountPath: /secrets
            - name: keys
              mountPath: /run/triptych
      volumes:
        - name: secrets
          secret:
            secretName: triptych
        - name: keys
          emptyDir:
            medium: Memory
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 10Gi
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: gateway-${ZONE}
spec:
  replicas: 1
  selector:
    matchLabels:
      app: triptych-gateway
      zone: zone-${ZONE}
  template:
    metadata:
      labels:
        app: triptych-gateway
        zone: zone-${ZONE}
    spec:
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions:
                  - key: topology.kubernetes.io/zone
                    operator: In
                    values:
                      - ${PLACE}
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
      # TRIPTYCH_DRAIN_MS, plus time for the requests in progress to finish.
      terminationGracePeriodSeconds: 45
      containers:
        - name: gateway
          image: registry.example/triptych
          command:
            - sh
            - -c
            - install -m 600 /secrets/* /run/triptych && exec node_modules/.bin/triptych "$0"
          args:
            - gateway
          env:
            - name: TRIPTYCH_NODE_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: TRIPTYCH_ZONE
              value: zone-${ZONE}
          envFrom:
            - configMapRef:
                name: triptych
          ports:
            - name: http
              containerPort: 3000
            - name: metrics
              containerPort: 4002
          readinessProbe:
            httpGet:
              path: /health/ready
              port: http
            periodSeconds: 5
          livenessProbe:
            httpGet:
              path: /health/live
              port: metrics
            initialDelaySeconds: 30
            timeoutSeconds: 10
            failureThreshold: 6
          resources:
            requests:
              cpu: 500m
              memory: 128Mi
          volumeMounts:
            - name: secrets
              mountPath: /secrets
            - name: keys
              mountPath: /run/triptych
      volumes:
        - name: secrets
          secret:
            secretName: triptych
        - name: keys
          emptyDir:
            medium: Memory

# Runs stateless replicas of this gateway in three zones; see extend/ship.md in the manual. Set the image, your identity provider and
# your cloud provider's names for the zones. Use a namespace other than the store's, so that no pod can mount the store's secrets.
apiVersion: v1
kind: List
items:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: { name: new-app-a, labels: { app: new-app } }
    spec:
      # An old pod stops only once its successor is ready.
      strategy: &strategy
        rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
      minReadySeconds: 5
      selector: { matchLabels: { app: new-app, zone: zone-a } }
      template:
        metadata: { labels: { app: new-app, zone: zone-a } }
        spec:
          nodeSelector: { topology.kubernetes.io/zone: eu-west-1a }
          <<: &pod
            automountServiceAccountToken: false
            enableServiceLinks: false
            securityContext:
              runAsNonRoot: true
              seccompProfile: { type: RuntimeDefault }
            # TRIPTYCH_DRAIN_MS, plus 15 seconds for the last requests, and 20 for the calls of any followers.
            terminationGracePeriodSeconds: 50
            containers:
              - name: gateway
                image: registry.example/new-app:0.0.1
                securityContext:
                  allowPrivilegeEscalation: false
                  readOnlyRootFilesystem: true
                  capabilities: { drop: [ALL] }
                env:
                  # Without these three, every caller can use every list of this application.
                  - { name: TRIPTYCH_AUTH_ISSUER, value: 'https://id.example/' }
                  - { name: TRIPTYCH_AUTH_AUDIENCE, value: triptych }
                  - { name: TRIPTYCH_AUTH_KEYS, value: 'https://id.example/.well-known/jwks.json' }
                  - { name: TRIPTYCH_CREDENTIAL_FILE, value: /secrets/credential }
                  - name: TRIPTYCH_ZONE
                    valueFrom: { fieldRef: { fieldPath: "metadata.labels['zone']" } }
                  - name: TRIPTYCH_ADVERTISE
                    valueFrom: { fieldRef: { fieldPath: status.podIP } }
                  - { name: TRIPTYCH_PORT_ADMIN, value: '3003' }
                  - { name: TRIPTYCH_PORT_METRICS, value: '3005' }
                  - { name: TRIPTYCH_DRAIN_MS, value: '15000' }
                ports:
                  - { name: http, containerPort: 3000 }
                  - { name: admin, containerPort: 3003 }
                  - { name: metrics, containerPort: 3005 }
                startupProbe:
                  httpGet: { path: /health/live, port: metrics }
                  periodSeconds: 2
                  failureThreshold: 60
                readinessProbe:
                  httpGet: { path: '/health/ready?scope=pod', port: metrics }
                  periodSeconds: 2
                  timeoutSeconds: 5
                  failureThreshold: 3
                livenessProbe:
                  httpGet: { path: /health/live, port: metrics }
                  timeoutSeconds: 10
                  failureThreshold: 6
                resources:
                  requests: { cpu: 500m, memory: 256Mi }
                volumeMounts:
                  - { name: credential, mountPath: /secrets, readOnly: true }
                  - { name: scratch, mountPath: /tmp }
            volumes:
              - { name: credential, secret: { secretName: new-app } }
              - { name: scratch, emptyDir: { medium: Memory } }

  - apiVersion: apps/v1
    kind: Deployment
    metadata: { name: new-app-b, labels: { app: new-app } }
    spec:
      strategy: *strategy
      minReadySeconds: 5
      selector: { matchLabels: { app: new-app, zone: zone-b } }
      template:
        metadata: { labels: { app: new-app, zone: zone-b } }
        spec:
          <<: *pod
          nodeSelector: { topology.kubernetes.io/zone: eu-west-1b }

  - apiVersion: apps/v1
    kind: Deployment
    metadata: { name: new-app-c, labels: { app: new-app } }
    spec:
      strategy: *strategy
      minReadySeconds: 5
      selector: { matchLabels: { app: new-app, zone: zone-c } }
      template:
        metadata: { labels: { app: new-app, zone: zone-c } }
        spec:
          <<: *pod
          nodeSelector: { topology.kubernetes.io/zone: eu-west-1c }

  - apiVersion: v1
    kind: Service
    metadata: { name: new-app }
    spec:
      selector: { app: new-app }
      ports:
        - { name: http, port: 80, targetPort: http }

  - apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: { name: new-app }
    spec:
      maxUnavailable: 1
      selector: { matchLabels: { app: new-app } }

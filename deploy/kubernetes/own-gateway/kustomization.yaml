# Runs your own gateway beside the store node of each pod, in place of the built-in one; see docs/extend/ship.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
  - target: { kind: StatefulSet }
    patch: |
      - op: replace
        path: /spec/template/spec/containers/0/command/2
        value: install -m 600 /secrets/* /run/triptych && exec triptych serve --role store
      - { op: replace, path: /spec/template/spec/containers/0/readinessProbe/httpGet/port, value: metrics }
      - op: add
        path: /spec/template/spec/volumes/-
        value: { name: gateway-keys, emptyDir: { medium: Memory } }
      - op: add
        path: /spec/template/spec/containers/-
        value:
          name: gateway
          image: own-gateway
          command: [sh, -c, "install -m 600 /secrets/* /run/triptych && exec triptych serve --gateway /app/dist/main.js"]
          startupProbe:
            httpGet: { path: /health/live, port: 4004 }
            periodSeconds: 2
            failureThreshold: 1800
          readinessProbe:
            httpGet: { path: "/health/ready?scope=pod", port: 4004 }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          livenessProbe:
            httpGet: { path: /health/live, port: 4004 }
            timeoutSeconds: 10
            failureThreshold: 6
          resources:
            requests: { cpu: '1', memory: 256Mi }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secrets, mountPath: /secrets, readOnly: true }
            - { name: gateway-keys, mountPath: /run/triptych }
            - { name: scratch, mountPath: /tmp }
      - { op: copy, from: /spec/template/spec/containers/0/env, path: /spec/template/spec/containers/1/env }
      - { op: copy, from: /spec/template/spec/containers/0/envFrom, path: /spec/template/spec/containers/1/envFrom }
      - { op: copy, from: /spec/template/spec/containers/0/securityContext, path: /spec/template/spec/containers/1/securityContext }

apiVersion: apps/v1
kind: Deployment
metadata:
  name: telemetry-receiver
spec:
  replicas: 2
  selector:
    matchLabels:
      app: telemetry-receiver
  template:
    metadata:
      labels:
        app: telemetry-receiver
    spec:
      automountServiceAccountToken: false
      # Puts the receivers on different machines, if possible.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: telemetry-receiver
      containers:
        - name: telemetry-receiver
          image: telemetry-receiver:0.1.25
          args: ["serve"]
          env:
            - name: TELEMETRY_RECEIVER_LISTEN
              value: 0.0.0.0:8480
            - name: TELEMETRY_RECEIVER_DASHBOARD
              value: 0.0.0.0:8481
            - name: TELEMETRY_RECEIVER_PASSWORD_FILE
              value: /run/secrets/telemetry-receiver/dashboard-password
            - name: TELEMETRY_RECEIVER_KEY_FILE
              value: /run/secrets/telemetry-receiver/telemetry.key
            - name: TELEMETRY_RECEIVER_DATABASE
              valueFrom:
                secretKeyRef:
                  name: telemetry-receiver
                  key: database
            # To pass your catalogue, uncomment the four blocks marked as follows.
            # For custom fields:
            # - name: TELEMETRY_RECEIVER_CATALOGUE
            #   value: /etc/telemetry-catalogue/telemetry.catalogue.json
          ports:
            - name: reports
              containerPort: 8480
            - name: dashboard
              containerPort: 8481
          # While a receiver can't reach its database or is migrating the schema, it gets no traffic but isn't restarted.
          readinessProbe:
            httpGet:
              path: /readyz
              port: reports
            timeoutSeconds: 5
          livenessProbe:
            httpGet:
              path: /livez
              port: reports
            timeoutSeconds: 5
          resources:
            requests:
              cpu: 50m
              memory: 32Mi
            # The memory limit is sized for the dashboard of a simulated million installations, see docs/reference/benchmarks.md.
            # A namespace with a CPU quota rejects pods without a CPU limit.
            limits:
              cpu: 2
              memory: 768Mi
          securityContext:
            runAsUser: 65532
            runAsGroup: 65532
            runAsNonRoot: true
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities:
              drop: ["ALL"]
            seccompProfile:
              type: RuntimeDefault
          volumeMounts:
            - name: secret
              mountPath: /run/secrets/telemetry-receiver
              readOnly: true
            # The image's TMPDIR, which `export` and `import` write to.
            - name: temporary-files
              mountPath: /var/lib/telemetry-receiver
            # For custom fields:
            # - name: catalogue
            #   mountPath: /etc/telemetry-catalogue
            #   readOnly: true
      volumes:
        - name: temporary-files
          emptyDir: {}
        - name: secret
          secret:
            secretName: telemetry-receiver
            items:
              - key: telemetry.key
                path: telemetry.key
              - key: dashboard-password
                path: dashboard-password
        # For custom fields:
        # - name: catalogue
        #   configMap:
        #     name: telemetry-catalogue

# For custom fields: replace the JSON with your catalogue.
# ---
# apiVersion: v1
# kind: ConfigMap
# metadata:
#   name: telemetry-catalogue
# data:
#   telemetry.catalogue.json: |
#     [{"path": "shop.enabled", "type": "flag"}]
---
# For senders. Terminate TLS at an ingress or load balancer in front of it.
apiVersion: v1
kind: Service
metadata:
  name: telemetry-receiver
spec:
  selector:
    app: telemetry-receiver
  ports:
    - name: reports
      port: 80
      targetPort: reports
---
apiVersion: v1
kind: Service
metadata:
  name: telemetry-dashboard
spec:
  selector:
    app: telemetry-receiver
  ports:
    - name: dashboard
      port: 80
      targetPort: dashboard
---
# Keeps one receiver running while the other one's node is drained.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: telemetry-receiver
spec:
  minAvailable: 1
  # While the database is down, no receiver is ready. This lets nodes be drained anyway.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app: telemetry-receiver

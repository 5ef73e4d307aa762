# The agent runs in the node's pod and reads the node through the loopback address. It needs Kubernetes 1.29, but no access to the
# Kubernetes API.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kurrentdb
spec:
  template:
    spec:
      # An init container with `restartPolicy: Always` is a sidecar: it starts before the node and stops after it. The node waits for
      # the sidecar, so a missing image or an invalid option can delay the node's startup.
      initContainers:
        - name: telemetry-agent
          image: telemetry-agent:0.1.2
          restartPolicy: Always
          env:
            - name: TELEMETRY_AGENT_NODE
              value: https://127.0.0.1:2113
            # The `telemetry-agent` secret holds the `user` and `password` of a node user in $ops. Without it, the agent can't
            # determine whether the node is opted out, and sends nothing.
            - name: TELEMETRY_AGENT_USER
              valueFrom:
                secretKeyRef:
                  name: telemetry-agent
                  key: user
                  optional: true
            # The agent looks for the file `password` in this directory.
            - name: CREDENTIALS_DIRECTORY
              value: /run/secrets/telemetry-agent
            # Adds the core count to reports. `containerName` must be the node's container, or the pod won't start.
            # - name: TELEMETRY_AGENT_CORE_COUNT
            #   valueFrom:
            #     resourceFieldRef:
            #       containerName: kurrentdb
            #       resource: limits.cpu
            # Without an endpoint, reports are only logged.
            - name: TELEMETRY_AGENT_ENDPOINT
              value: ""
          # Fails if the agent hangs, but not if the node or the receiver is down.
          livenessProbe:
            exec:
              command: ["/usr/bin/telemetry-agent", "status", "--alive"]
            initialDelaySeconds: 30
            periodSeconds: 60
            timeoutSeconds: 5
          resources:
            requests:
              cpu: 1m
              memory: 16Mi
            limits:
              memory: 64Mi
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
            - name: telemetry-state
              mountPath: /var/lib/telemetry-agent
            - name: telemetry-secret
              mountPath: /run/secrets/telemetry-agent
              readOnly: true
      volumes:
        # After rescheduling, the agent starts a new schedule. Use a persistent volume to continue the old one.
        - name: telemetry-state
          emptyDir:
            sizeLimit: 16Mi
        - name: telemetry-secret
          secret:
            secretName: telemetry-agent
            # The node must be able to start without the secret.
            optional: true

# Two receivers that share a PostgreSQL database. Create the secret first:
#   telemetry-receiver key telemetry.key
#   kubectl create secret generic telemetry-receiver --from-file telemetry.key --from-file dashboard-password \
#     --from-literal database='postgres://telemetry:PASSWORD@postgres/telemetry?sslmode=require'
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - receiver.yaml
# Push the image to your registry, and set its name here:
# images:
#   - name: telemetry-receiver
#     newName: registry.example.com/telemetry-receiver

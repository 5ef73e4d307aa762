# The agent as a sidecar of a node. Add this component to the kustomization with the node's StatefulSet, here `kurrentdb`.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: sidecar.yaml
    target:
      kind: StatefulSet
      # If no StatefulSet has this name, kustomize adds nothing and still succeeds.
      name: kurrentdb

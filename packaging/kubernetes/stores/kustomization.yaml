# One store on each of three nodes. The directory above and ../ssd both use it.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - stores.yaml

# The CSI driver, for the cluster of the directory above. snapshot-class.yaml is applied separately.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: dfs
resources:
  - driver.yaml
  - rbac.yaml
  - controller.yaml
  - node.yaml
  - holder.yaml
images:
  - name: dfs
    newName: localhost/dfs # where you have pushed the image of packaging/image.sh --csi
    newTag: latest

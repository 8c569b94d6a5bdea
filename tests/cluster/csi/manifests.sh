#!/bin/bash
# The Kubernetes manifests pass kubectl kustomize and fit the API's published models; that check refuses what does not fit.
. "$(dirname "$0")/../lib.sh"

render() { KUBECONFIG=/dev/null kubectl kustomize "$here/../../packaging/$1"; }
{
  for part in kubernetes{,/ssd,/example,/csi,/csi/example}; do render "$part"; echo ---; done
  cat "$here/../../packaging/kubernetes/csi/snapshot-class.yaml"
  echo ---
  cat "$here/../../packaging/kubernetes/csi/policy-classes.yaml"
} > "$ROOT/all.yaml"
python3 "$here/csi/manifests.py" < "$ROOT/all.yaml"

refused() { # SED-SCRIPT WORDS...
  local words
  sed "$1" "$ROOT/all.yaml" | ends_with 1 faults python3 "$here/csi/manifests.py"
  for words in "${@:2}"; do grep -q "$words" "$ROOT/said" || fail "'$words' is not among: $(cat "$ROOT/said")"; done
}
refused 's/replicas: 3/replicas: "3"/; s/hostPID: true/hostPID: 1/; s/- "7481"/- 7481/; s/fieldPath:/path:/; s,policy/v1,policy/v2,' \
  "replicas: '3' is not of type int" 'hostPID: 1 is not of type bool' '7481 is not of type str' 'unknown field path' \
  'field_path.*must not be' 'unknown kind policy/v2'
refused 's/(POD_IP)/(IP)/; s/port: status/port: pages/; 0,/name: tls/s//name: keys/; 0,/io.name: dfs-store/s//io\/name: other/' \
  'no variable IP' 'no port pages' 'no volume keys' 'selects no pod'
refused 's/name: csi.dfs/name: other/; s/ClassName: dfs/&x/; s/^kind: ClusterRole$/kind: Role/' \
  'no CSIDriver csi.dfs' 'no PriorityClass dfsx-server' 'no StorageClass dfsx' 'no ClusterRole dfs-csi-controller'
refused 's/replicas: 3/replicas: 4/' 'no Service leads to dfs-nameserver-3' 'store is not told all name servers'
refused 's/optional: true/optional: false/; s/secretName: dfs-client-key/secretName: dfs-server-key/' \
  'dfs-store cannot start without dfs-server-key' 'gateway does not use dfs-client-key'
refused 's/DFS_ZONE/OTHER/' {store,mount,driver}' is not told its zone'

say "the stores on SSDs share nodes with the others, but no name or selector"
render kubernetes/ssd > "$ROOT/ssd.yaml"
ends_with 0 'value: ssd' grep -A1 DFS_CLASS "$ROOT/ssd.yaml"
! grep 'dfs-store$' "$ROOT/ssd.yaml" || fail "they refer to the other stores"

say "the zone reaches the programs"
node_mount() { bash -c '. "$0"; on_node() { echo "$@"; }; start_mount mount no' "$here/../../packaging/containers/dfs-node-lib.sh"; }
DFS_ZONE=east ends_with 0 'dfs-mount .* --zone=east$' node_mount
DFS_ZONE='' ends_with 0 '/dev/null$' node_mount
for zone in east ''; do
  DFS_ZONE=$zone ends_with 0 "zone = \"$zone\"" "$DFS_BUILD/storaged/dfs-storaged" --data "$ROOT" --nameserver "unix:$ROOT/name" --settings show
done

say "a volume is mounted again while the unit of its previous mount still runs"
double() { printf '#!/bin/bash\n%s\n' "$2" | install -D /dev/stdin "$ROOT/node/$1"; }
double nsenter "echo \"\${*:5}\" >> $ROOT/node/calls; [ \$5 != systemd-run ] || touch $ROOT/node/mounted; echo loaded"
double findmnt "test -e $ROOT/node/mounted"
double dfs-mount true
for _ in 1 2; do
  PATH=$ROOT/node:$PATH NODE_PROGRAMS=$ROOT/node NODE_COPY=$ROOT/node \
    timeout 60 "$here/../../packaging/containers/dfs-csi-node" mount "$ROOT" --subdir=/volumes/a > /dev/null
  rm "$ROOT/node/mounted"
done
[ "$(grep -v DefaultOOMPolicy "$ROOT/node/calls" | cut -d ' ' -f 1-3 | sort -u | cut -d ' ' -f 1 | xargs)" = "systemd-run systemd-run" ] ||
  fail "$(cat "$ROOT/node/calls")"
grep -q OOMPolicy=continue "$ROOT/node/calls" || fail "a mount that is killed for memory could not recover"

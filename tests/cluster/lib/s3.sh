# shellcheck shell=bash disable=SC2034
# What the tests of the S3 gateway share. Source it after lib.sh.
unset http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY
S3_LIB=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
mkdir "$ROOT/client"

extra_cleanup() { disown -a; } # or the shell reports each gateway that is killed at the end

serve() { # s3|http NAME OPTION...: starts a gateway, on LISTEN or a free port; sets URL, without a last slash, and GATEWAY, its pid
  rm -f "$ROOT/$2.url"
  "$DFS" serve "$1" --root "$ROOT/c" --listen "${LISTEN:-127.0.0.1:0}" "${@:3}" > "$ROOT/$2.url" 2>> "$ROOT/c/log/$2.log" &
  GATEWAY=$!
  until_true 20 test -s "$ROOT/$2.url" || fail "the gateway $2 does not start"
  URL=$(sed 's/^serving //; s,/$,,' "$ROOT/$2.url")
}
make_s3_home() { # sets D, a directory of uid 1500 on the first mount, and a key pair whose buckets are in it
  D=$M1/home
  install -d -o 1500 -g 1500 "$D"
  ask token create 1500:1500,1600 --path /home --s3 --json > "$ROOT/pair"
  ACCESS_KEY=$(jq -er .accessKey "$ROOT/pair") SECRET_KEY=$(jq -er .secretKey "$ROOT/pair")
}
make_certificate() { # sets TLS, the options of a gateway. Clients must trust $ROOT/crt
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=gateway -addext subjectAltName=IP:127.0.0.1 \
    -keyout "$ROOT/key" -out "$ROOT/crt" 2> /dev/null
  TLS=(--cert "$ROOT/crt" --key "$ROOT/key")
}
isolated() { # [NAME=VALUE]... COMMAND...: it finds no configuration, proxy or credentials but the test's
  env -i PATH=/usr/bin:/bin LC_ALL=C.UTF-8 HOME="$ROOT/client" AWS_EC2_METADATA_DISABLED=true BOTO_CONFIG=/dev/null "$@"
}
s3_python() { # PYTHON SCRIPT ARGUMENT...: it can import s3_client
  isolated PYTHONPATH="$S3_LIB" PYTHONDONTWRITEBYTECODE=1 DFS="$DFS" ROOT="$ROOT" DFS_KEYS="$DFS_KEYS" DFS_STATE_DIR="$DFS_STATE_DIR" \
    ACCESS_KEY="$ACCESS_KEY" SECRET_KEY="$SECRET_KEY" "$@"
}
test_api() { # PYTHON GATEWAY-OPTION...: runs s3/api.py, or those of its tests that ONLY names
  local only
  read -ra only <<< "${ONLY:-}"
  up --stores 1 --replicas 1 --mounts 1
  chmod 755 "$ROOT" "$ROOT/c"
  make_s3_home
  serve s3 one --access-log --log-level debug "${@:2}"
  serve s3 two "${@:2}"
  serve s3 brief --keep-uploads 2s "${@:2}"
  serve http web "${@:2}"
  s3_python "$1" "$S3_LIB/../s3/api.py" "${only[@]}"
  ! grep -rlaF "$SECRET_KEY" "$ROOT/c/log" || fail "the secret key is in a log"
}

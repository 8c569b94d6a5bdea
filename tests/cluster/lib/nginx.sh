# shellcheck shell=bash
# nginx with the configuration of docs/http.md. Source it after lib.sh. Clients must trust $CURL_CA_BUNDLE.
PATH=$PATH:/usr/sbin
command -v nginx > /dev/null || skip "nginx is not installed"
mkdir "$ROOT/nginx"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=localhost -addext subjectAltName=IP:127.0.0.1 \
  -out "$ROOT/http.crt" -keyout "$ROOT/http.key" 2> /dev/null
export CURL_CA_BUNDLE=$ROOT/http.crt

start_nginx() { # SED-SCRIPT, which edits the configuration: in front of the gateway at URL; sets URL to its own
  local port
  port=$(free_port)
  [ -z "${proxy:-}" ] || kill "$proxy"
  {
    echo "daemon off; master_process off; pid $ROOT/nginx/pid; events {} http { access_log off;"
    printf "%s_temp_path $ROOT/nginx;\n" client_body proxy fastcgi uwsgi scgi
    # shellcheck disable=SC2016
    sed -n '/^```nginx$/,/^```$/ { /^```/!p }' "${here:?}/../../docs/http.md" |
      sed -e "s,listen 443,listen 127.0.0.1:$port,; s,/etc/dfs,$ROOT,; s,http://127.0.0.1:7470,$URL," -e "$1"
    echo "}"
  } > "$ROOT/nginx.conf"
  nginx -e "$ROOT/c/log/nginx.log" -c "$ROOT/nginx.conf" &
  proxy=$!
  URL=https://127.0.0.1:$port
  until_true 30 curl -s --noproxy '*' -o /dev/null "$URL" || fail "nginx does not answer"
}

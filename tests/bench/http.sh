#!/bin/bash
# Seconds for PUT and GET of one large file and of many of 4 KiB: nginx with its DAV module, and the gateway, on the same disk.
#
#   tests/bench/http.sh [SERVER...]    of: nginx nginx-sync dfs-1 dfs-2 (all)
#
#   nginx        answers before anything is on disk; one syncfs at the end is part of its time
#   nginx-sync   the same, but each small file is on disk before its answer (chattr +S +D), as with DFS
#   dfs-N        N copies on N stores, with a token
#
# Each server is one process, and curl is the client. Cold: the contents of files are dropped from the page cache first.
# MIB=1024, FILES=10000, CLIENTS=16: connections for the small files. Needs root, the package nginx-light, and a quiet machine.
: "${DFS_PROFILE:=single}"
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../cluster/lib.sh"
# shellcheck source=tests/cluster/lib/http.sh
. "$here/lib/http.sh"
# shellcheck source=tests/bench/columns.sh
. "$here/../bench/columns.sh"
mib=${MIB:-1024} files=${FILES:-10000} connections=${CLIENTS:-16}
[ $# -gt 0 ] || set -- nginx nginx-sync dfs-1 dfs-2
[ -x /usr/sbin/nginx ] || fail "install nginx-light"
head -c "${mib}M" /dev/urandom > "$ROOT/large"
head -c 4096 /dev/urandom > "$ROOT/small"
extra_cleanup() { [ -z "${server_pid:-}" ] || kill "$server_pid"; }

start_nginx() {
  URL=http://127.0.0.1:$(free_port) TOKEN=''
  mkdir -p "$ROOT"/c/{www,parts}
  cat > "$ROOT/nginx.conf" << END
daemon off; user root; worker_processes 1; pid $ROOT/nginx.pid;
events {}
http {
  access_log off; sendfile on; tcp_nopush on; keepalive_requests 1000000;
  client_max_body_size 0; client_body_buffer_size 1m; client_body_temp_path $ROOT/c/parts;
  server { listen ${URL#http://}; root $ROOT/c/www; dav_methods PUT MKCOL; }
}
END
  /usr/sbin/nginx -e stderr -c "$ROOT/nginx.conf" &
  server_pid=$!
}
start_dfs() { # COPIES
  up --stores "$1" --replicas "$1" --mounts 1
  make_home
  "$DFS" umount "$M1" > /dev/null
  gateway bench
  server_pid=$GATEWAY
}

large() { http /large -f -m 600 "$@"; }
small() { http "/d/[1-$files]" -f --fail-early --no-progress-meter -Z --parallel-immediate --parallel-max "$connections" -H Expect: "$@"; }
put() { "$1" -T "$ROOT/$1" && sync -f "$ROOT"; }
measure() { # large|small
  timed put "$1"
  drop_pages
  timed "$1"
  timed "$1"
}

printf '%51s%39s\n%12s' "$mib MiB" "$files files, $connections connections" ""
printf '%13s' PUT "GET cold" "GET again" PUT "GET cold" "GET again"
for server; do
  case $server in dfs-*) start_dfs "${server#dfs-}" ;; *) start_nginx ;; esac
  until_true 10 answers 201 /d/ -X MKCOL 2> /dev/null
  printf '\n%-12s' "$server"
  measure large
  [ "$server" != nginx-sync ] || chattr +S +D "$ROOT/c/parts" "$ROOT/c/www/d"
  measure small
  http /large | cmp - "$ROOT/large"
  http "/d/$files" | cmp - "$ROOT/small"
  kill "$server_pid" && wait "$server_pid"
  server_pid=
  [ ! -e "$ROOT/c/cluster.json" ] || dev down > /dev/null
  rm -rf "$ROOT/c"
done
echo

# shellcheck shell=bash disable=SC2034
# What the tests of the gateway share. Source it after lib.sh.
unset http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY
LOCKINFO='<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype></lockinfo>'

extra_cleanup() { disown -a; } # or the shell reports each gateway that is killed at the end

gateway() { # NAME OPTION...: starts one on a free port; sets URL, without a last slash, and GATEWAY, its pid
  rm -f "$ROOT/$1.url"
  DFS_LISTEN=127.0.0.1:0 "$DFS" serve http --root "$ROOT/c" "${@:2}" > "$ROOT/$1.url" 2>> "$ROOT/c/log/$1.log" &
  GATEWAY=$!
  until_true 20 test -s "$ROOT/$1.url" || fail "the gateway $1 does not start"
  URL=$(sed 's/^serving //; s,/$,,' "$ROOT/$1.url")
}
make_home() { # sets D, a directory of uid 1500 on the first mount, and TOKEN, which sees it as /
  D=$M1/home
  install -d -o 1500 -g 1500 "$D"
  TOKEN=$(ask token create 1500:1500,1600 --path /home)
  export TOKEN
}
http() { # PATH CURL-OPTION...
  curl -sS -m 60 --path-as-is ${TOKEN:+-u ":$TOKEN"} "${@:2}" "$URL$1"
}
answers() { # STATUS PATH CURL-OPTION...: leaves $ROOT/head and $ROOT/body
  : > "$ROOT/body"
  [ "$(http "${@:2}" -D "$ROOT/head" -o "$ROOT/body" -w '%{http_code}')" = "$1" ]
}
expect() { answers "$@" || fail "${*:2}: not $1: $(cat "$ROOT/head"; head -c 500 "$ROOT/body")"; }
field() { sed -n "s/^$1: \(.*\)\r/\1/Ip" "$ROOT/head"; }
body_has() { grep -qaF -- "$1" "$ROOT/body" || fail "no '$1' in: $(head -c 1000 "$ROOT/body")"; }
same() { [ "$1" = "$2" ] || fail "line ${BASH_LINENO[0]}: '$1' is not '$2'"; }
clients() { STATUS_TOKEN=$(status_token) python3 "$(dirname "${BASH_SOURCE[0]}")/http_clients.py" "$@"; }

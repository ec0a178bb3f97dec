# Sourced by the script of each page, inside its own network, mount and PID namespaces, in its own directory.
set -eo pipefail

# The addresses and directories that the manual uses. The overlays keep the host's /etc and /var/lib unchanged.
ip link set lo up
for n in 1 2 3 4; do ip address add "10.0.0.$n/32" dev lo; done
mkdir overlays
mount -t tmpfs tmpfs overlays
for parent in /etc /var/lib; do
    mkdir -p "overlays$parent"/{upper,work} "root$parent"
    mount -t overlay overlay -o "lowerdir=$parent,upperdir=$PWD/overlays$parent/upper,workdir=$PWD/overlays$parent/work" "$parent"
    mkdir -p "$parent/meridian"
    mount --bind "root$parent" "$parent/meridian"
done
test_directory=$PWD
cd "$HOME"

# start_server COMMANDS PATTERN: runs the commands as if in another terminal, until their output matches the pattern.
start_server() {
    stop_server
    local log=$test_directory/server.log
    : > "$log"
    set -m
    (eval "$1") >> "$log" 2>&1 &
    server_group=$!
    set +m
    until grep -q "$2" "$log"; do
        kill -0 "$server_group" || { cat "$log"; return 1; }
        sleep 0.1
    done
    cat "$log"
}

# Presses Ctrl-C in that terminal.
stop_server() {
    [ -n "$server_group" ] || return 0
    kill -INT -- "-$server_group"
    wait "$server_group" || [ $? = 130 ]
    server_group=
}

must_fail() {
    if "$@"; then
        echo "this command should have failed: $*"
        return 1
    fi
}

# check_flags ARGUMENTS: fails on an unknown subcommand or flag, without running the command.
check_flags() {
    local help word
    help=$(meridian "$@" --help)
    # Other commands reject an unknown flag that precedes --help.
    [ "$1" = admin ] || return 0
    help+=$(meridian admin --help)
    for word in "$@"; do
        [[ $word != --* ]] || grep -qw -e "${word%%=*}" <<< "$help" || { echo "unknown flag '$word'"; return 1; }
    done
}

# wait_for_replication ADMIN_URL: a reader takes a moment to type the next command, and a loaded machine may need longer.
wait_for_replication() {
    until meridian geo status --json --admin-url "$1" |
        python -c 'import json, sys; sys.exit(json.load(sys.stdin)["onlyHere"]["lag"]["messages"] > 0)'; do sleep 0.2; done
}
